"""Relaxations: the operations that a refutation may drop, with proofs of soundness."""
