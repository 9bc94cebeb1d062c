"""The fixtures. Each test gets servers of its own, with the arguments of its `oxkeeper` mark."""

from collections.abc import Iterator

import pytest

from . import Servers


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "oxkeeper(import_file, import_at, settings, tls): how this test's servers are started"
    )


def _start(count: int, request: pytest.FixtureRequest) -> Servers:
    mark = request.node.get_closest_marker("oxkeeper")
    return Servers(count, **(mark.kwargs if mark else {}))


@pytest.fixture
def oxkeeper_server(request: pytest.FixtureRequest) -> Iterator[Servers]:
    """A standalone server."""
    with _start(1, request) as servers:
        yield servers


@pytest.fixture
def oxkeeper_ensemble(request: pytest.FixtureRequest) -> Iterator[Servers]:
    """An ensemble of three servers."""
    with _start(3, request) as servers:
        yield servers
