"""What a client without a history has probably done, judging by the requests that brokers saw.

    reads         which group a fetch belongs to
    lookups       why its position jumped
    jumps         which jump led to a repeat or a skip
    aborts        which reported work an abort may have undone
    order         in which order it sent its records
    repetitions   whether the library or the application sent a record again
    copies        where the records of a failed batch were stored later

Different applications can cause the same requests, so these rules can be wrong. They remain because the verdicts of
tests without histories depend on them. Do not add any: ask the user for a history instead.

A *lookup* is a request with which a client finds an offset: OffsetFetch for the committed one, or ListOffsets for an
end of the log. For example, a Fetch request names no group, but the lookup before it does:

    client app   OffsetFetch(billing, orders-0) returns 40
    client app   Fetch(orders-0) returns 40-49      it follows that lookup, so billing has received these records
    client app   Fetch(orders-0) returns 45-49      no lookup explains the jump back, so it is taken for a seek
"""
