"""Invariants over the notes of a protocol's nodes.

Properties check causes. A lost vote does harm only after several more events. So Raft's checker also asks
what the paper's proofs ask of one server, such as one vote a term. It does not restate rules whose removal
alone harms nothing, since that would reject correct variants.
"""
