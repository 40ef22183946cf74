#!/usr/bin/env python3
"""calls.py - checks that calls go one way in the whole tree: no object file is part of a call cycle.

A module notifies its owner through a function pointer that it received at creation, and the symbol tables do not show
such calls. The check reads the objects of the dev preset."""
from _lint import finish, must_accept, must_refuse, tables_of


def graph_of(tables):
    """{source: sources whose functions it calls} from what nm says of each object."""
    defined, used = {}, {}
    for source, table in tables.items():
        used[source] = set()
        for line in table.splitlines():
            words = line.split()
            if len(words) >= 2 and words[-2] in "TU":
                if words[-2] == "T":
                    defined[words[-1]] = source
                else:
                    used[source].add(words[-1])
    return {source: {defined[name] for name in names if name in defined} - {source} for source, names in used.items()}


def circles(graph):
    """The sets of sources that can all reach each other, each sorted (Tarjan, without recursion)."""
    number, low, stack, found = {}, {}, [], []
    for root in sorted(graph):
        if root in number:
            continue
        number[root] = low[root] = len(number)
        stack.append(root)
        path = [(root, iter(sorted(graph[root])))]
        while path:
            at, rest = path[-1]
            following = next((n for n in rest if n in graph and (n not in number or n in stack)), None)
            if following is None:
                path.pop()
                if path:
                    low[path[-1][0]] = min(low[path[-1][0]], low[at])
                if low[at] == number[at]:
                    cut = stack.index(at)
                    found += [sorted(stack[cut:])] if len(stack) - cut > 1 else []
                    del stack[cut:]
            elif following in number:
                low[at] = min(low[at], number[following])
            else:
                number[following] = low[following] = len(number)
                stack.append(following)
                path.append((following, iter(sorted(graph[following]))))
    return found


def problems_of(graph):
    return [f"a call cycle: {' '.join(circle)}" for circle in circles(graph)]


def example(*pairs):
    return graph_of({source: table for source, table in pairs})


must_refuse(problems_of(example(("a/x.c", "0 T fx\n U fy"), ("a/y.c", "0 T fy\n U fz"), ("a/z.c", "0 T fz\n U fx"))),
            "a circle of three")
must_accept(problems_of(example(("a/x.c", "0 T fx\n U fy\n U fz"), ("a/y.c", "0 T fy\n U fz"), ("a/z.c", "0 T fz\n U read"))),
            "calls that go one way")
must_refuse(problems_of(example(("a/x.c", "0 T fx\n U fy"), ("b/y.c", "0 T fy\n U fx"))), "a cycle across folders")

tree = graph_of({source.as_posix(): table for source, table in tables_of("nm").items()})
finish(problems_of(tree), len(tree), "objects")
