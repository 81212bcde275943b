"""A nemesis that moves a server's replicas at random, while it cuts off or kills one that is to leave."""

from splitbrain.faults import Call, Cut, Fault, Kill, in_steps


class Reconfigure(Fault):
    """Calls the adapter's method `reconfigure(self, db, replicas)` with a new majority of the nodes."""

    name = "reconfigure-at-random"
    summary = "move the replicas, and disturb one of the old ones"
    asks = ("cut",)

    def begin(self, entry, view, random):
        old = view.state.get("replicas", view.nodes)
        new = random.sample(view.nodes, len(view.nodes) // 2 + 1)
        view.state["replicas"] = new
        steps = [Call(new[0], "reconfigure", [new])]
        if leaving := [node for node in old if node not in new]:
            node = random.choice(leaving)
            steps.append(random.choice([Cut([node]), Kill(node)]))
        return in_steps(entry, view, *steps)
