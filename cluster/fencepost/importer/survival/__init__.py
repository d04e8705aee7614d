"""Which topics of an imported cluster survive which failure, why not, and what would fix that."""
