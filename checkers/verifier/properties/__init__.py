"""Independent re-checks of properties: one module per property, each written from its definition.

The certificates:

    {"kind": "promise-broken", "promise": "atomic-commitment", "violation": "ATOM",
     "notes": [{"node": "coordinator", "line": 31}, {"node": "participant2", "line": 40}], "operations": []}
    {"kind": "promise-kept", "promise": "atomic-commitment", "notes": {"coordinator": 812, ...}}

For a user's property, the verifier only checks that the cited notes exist, and answers UNKNOWN.
"""
