"""Chooses cases by the names on the command line, and starts the longest first.

`failover` names the file test_failover.py. `leader` names each case test_leader_…, and each case
whose parameter is `leader`. Names of cases choose within the files that are named.
"""

from pathlib import Path

import pytest

FOLDER = Path(__file__).resolve().parent
FILES, CASES = pytest.StashKey[set[str]](), pytest.StashKey[set[str]]()


def take_names(config: pytest.Config) -> None:
    """Leaves pytest only paths."""
    paths, names = [], set()
    for word in config.args:
        if "/" in word or ".py" in word:
            paths.append(word)
        else:
            names.add(word)
    files = {name for name in names if (FOLDER / f"test_{name}.py").exists()}
    paths = [path for path in paths if Path(path).resolve() != FOLDER]
    paths += [str(FOLDER / f"test_{name}.py") for name in sorted(files)]
    config.args[:] = paths or [str(FOLDER)]
    config.stash[FILES] = {Path(path.split("::")[0]).name for path in paths}
    config.stash[CASES] = names - files


def has_name(case: pytest.Item, name: str) -> bool:
    function, _, parameter = case.name.removesuffix("]").partition("[")
    return f"{function}_".startswith(f"test_{name}_") or parameter == name


def is_wanted(config: pytest.Config, case: pytest.Item) -> bool:
    if config.stash[CASES]:
        return any(has_name(case, name) for name in config.stash[CASES])
    if config.option.keyword or config.option.markexpr or any("::" in a for a in config.args):
        return True
    return all(isinstance(marked, pytest.Module) and marked.path.name in config.stash[FILES]
               for marked, _ in case.iter_markers_with_node("named"))


def seconds(case: pytest.Item) -> int:
    mark = case.get_closest_marker("seconds")
    return int(mark.args[0]) if mark else 0


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for name in sorted(config.stash[CASES]):
        if not any(has_name(case, name) for case in items):
            raise pytest.UsageError(f"no file or case is named '{name}'; --collect-only lists them")
    config.hook.pytest_deselected(items=[case for case in items if not is_wanted(config, case)])
    items[:] = sorted((case for case in items if is_wanted(config, case)), key=seconds,
                      reverse=True)
