"""Lists the links of an account."""


def links(run, kind):
    return [link for account in run.result.accounts for link in account.links if link.kind == kind]
