"""Finds the exceptions that the program never catches, even if Python discards them.

An exception can be delayed or replaced only in cleanup code, or after it has ended a task. It is noted at those points, and
the note is removed when the program catches it. The program's modules are rewritten at import to make the necessary calls.
"""
import ast
import asyncio
import builtins
import contextlib
import copy
import importlib.machinery
import os
import re
import sys
import sysconfig
import traceback
from types import CodeType, FrameType, TracebackType
from typing import Any, Callable, Iterator, NamedTuple, NoReturn

from ghostnet import errors

IO_ERRORS = (errors.Error, asyncio.TimeoutError, TimeoutError, ConnectionError, asyncio.IncompleteReadError)
LIBRARIES = (sysconfig.get_path("stdlib") + os.sep, os.path.dirname(errors.__file__) + os.sep)
CATCH_ALL = re.compile(r"\b(Base)?Exception\b")
HOOKS = "__ghostnet_uncaught__"  # The rewritten code finds the Ledger under this built-in name.
CAUGHT = "__ghostnet_caught__"  # This attribute marks an exception that the program has caught.
EXPECTED = "__ghostnet_expected__"  # This attribute marks an exception that asyncio.gather will return as a result.


def is_io_error(error: BaseException) -> bool:
    return isinstance(error, IO_ERRORS) and not isinstance(error, errors.Invalid)  # No fault causes Invalid.


def is_mistake(error: BaseException) -> bool:
    """Returns true for the exceptions that usually result from a programming error, and not from a `raise` statement."""
    is_built_in = type(error).__module__ == "builtins" and isinstance(error, (NameError, AttributeError, TypeError, LookupError, ArithmeticError))
    return is_built_in or isinstance(error, (AssertionError, errors.Invalid))


def is_installed(path: str) -> bool:
    return not {"site-packages", "dist-packages"}.isdisjoint(path.split(os.sep)) and not path.startswith(LIBRARIES[1])


def has_ended_in_package(error: BaseException) -> bool:
    """Returns true if the error has last reached an installed package, whose except clauses are not followed."""
    return error.__traceback__ is not None and is_installed(error.__traceback__.tb_frame.f_code.co_filename)


def _is_followed(error: BaseException) -> bool:
    return isinstance(error, Exception) and not is_io_error(error) and not isinstance(error, (StopIteration, StopAsyncIteration))


def members(error: BaseException) -> list[BaseException]:
    if isinstance(error, getattr(builtins, "BaseExceptionGroup", ())):
        return [leaf for member in getattr(error, "exceptions") for leaf in members(member)]
    return [error]


def _chain(error: BaseException | None, link: str) -> Iterator[BaseException]:
    """Yields the error and the errors that `link` leads to, with each group replaced by its members."""
    seen = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield from members(error)
        error = getattr(error, link)


def _parse(text: str, position: ast.AST) -> Any:
    statement = ast.parse(text).body[0]
    for node in ast.walk(statement):
        ast.copy_location(node, position)
    return statement


def _guard(body: list[ast.stmt], call: str) -> list[ast.stmt]:
    """Returns code that runs `call` when an exception leaves `body`."""
    statement = _parse(f"try: pass\nexcept: {call}; raise", body[0])
    statement.body = body
    return [statement]


def _is_cleanup(clause: ast.ExceptHandler) -> bool:
    """Returns true if the clause always raises its exception again."""
    last = clause.body[-1]
    is_raised = isinstance(last, ast.Raise) and (not last.exc or isinstance(last.exc, ast.Name) and last.exc.id == clause.name)
    return is_raised and not any(isinstance(node, (ast.Return, ast.Break, ast.Continue)) for node in ast.walk(clause))


class Clause(NamedTuple):
    lines: range  # The body of the try statement.
    function: str
    types: str


class Rewriter(ast.NodeTransformer):
    def __init__(self) -> None:
        self.clauses: list[Clause] = []
        self._function = "<module>"
        self._blocks = 0

    def visit_Assert(self, node: ast.Assert) -> Any:
        return _guard([node], f"{HOOKS}.note()")

    def visit_Try(self, node: Any) -> Any:
        lines = range(node.body[0].lineno, node.body[-1].end_lineno + 1)
        cleanups = [_is_cleanup(clause) for clause in node.handlers]
        self.generic_visit(node)
        for clause, is_cleanup in zip(node.handlers, cleanups):
            types = ast.unparse(clause.type) if clause.type else "BaseException"
            call = "note()" if is_cleanup else f"catch({bool(CATCH_ALL.search(types))})"
            clause.body.insert(0, _parse(f"{HOOKS}.{call}", clause.body[0]))
            if not is_cleanup and not any(isinstance(part, ast.Call) for part in ast.walk(clause.type or ast.Pass())):
                self.clauses.append(Clause(lines, self._function, types))
        if not node.finalbody:
            return node
        outer = _parse("try: pass\nfinally: pass", node)
        outer.finalbody, node.finalbody = node.finalbody, []
        outer.body = _guard([node] if node.handlers else node.body, f"{HOOKS}.note()")
        return outer

    def visit_With(self, node: Any) -> Any:
        if node.items[1:]:  # One context manager can replace the exception before the next one receives it.
            inner = copy.copy(node)
            node.items, inner.items, node.body = node.items[:1], node.items[1:], [inner]
        self.generic_visit(node)
        self._blocks += 1
        node.body = _guard(node.body, f"{HOOKS}.note({self._blocks})")
        # The last statement finds a noted exception only if the context manager has suppressed it.
        return [_parse(f"{HOOKS}.enter({self._blocks})", node), node, _parse(f"{HOOKS}.exit({self._blocks})", node)]

    def visit_FunctionDef(self, node: Any) -> Any:
        has_cleanup = any(isinstance(part, (ast.With, ast.AsyncWith, ast.ExceptHandler)) or getattr(part, "finalbody", None) for part in ast.walk(node))
        outer, self._function = self._function, node.name
        self.generic_visit(node)
        self._function = outer
        if has_cleanup and node.body[(start := int(ast.get_docstring(node) is not None)):]:
            node.body[start:] = _guard(node.body[start:], f"{HOOKS}.leave()")
        return node

    visit_TryStar, visit_AsyncWith, visit_AsyncFunctionDef = visit_Try, visit_With, visit_FunctionDef


class Note(NamedTuple):
    error: BaseException
    time: float
    frame: int  # The id of the frame whose cleanup is running, or 0.
    block: tuple[int, int] | None = None  # The frame's id and the number of the `with` block that the error has left last.


class Ledger:
    """The exceptions, other than I/O errors, that the program has raised and has not caught yet."""

    def __init__(self, now: Callable[[], float], fail: Callable[[BaseException], NoReturn], warn: Callable[[str, BaseException], None]) -> None:
        self.notes: dict[int, Note] = {}
        self._now, self._fail, self._warn = now, fail, warn
        self._clauses: dict[str, list[Clause]] = {}  # The keys are the paths of the rewritten modules.

    def install(self, read: Callable[[str], bytes]) -> None:
        """Rewrites every module that is imported from now on, except for the standard library and installed packages."""
        real = importlib.machinery.SourceFileLoader.get_code

        def get_code(loader: Any, name: str) -> CodeType | None:
            is_library = loader.path.startswith(LIBRARIES) or is_installed(loader.path)
            return real(loader, name) if is_library else self._compile(read(loader.path), loader.path)

        def push_callback(stack: Any, callback: Any, is_sync: bool = True, real: Any = getattr(contextlib.ExitStack, "_push_exit_callback")) -> None:
            def call(kind: Any, error: BaseException | None, trace: Any) -> Any:
                self._warn_unless_noted(error)  # ExitStack does not always record this error as the context of a later one.
                return callback(kind, error, trace)
            real(stack, call, is_sync)

        def suppress(manager: Any, kind: Any, error: BaseException | None, trace: Any, real: Any = contextlib.suppress.__exit__) -> Any:
            if error and is_mistake(error) and isinstance(Exception(), manager._exceptions) and self.is_program(sys._getframe(1)):
                self._warn("a clause for all exceptions has caught", error)
            return real(manager, kind, error, trace)

        setattr(contextlib.suppress, "__exit__", suppress)
        setattr(getattr(contextlib, "_BaseExitStack"), "_push_exit_callback", push_callback)
        setattr(builtins, HOOKS, self)
        setattr(importlib.machinery.SourceFileLoader, "get_code", get_code)

    def _compile(self, source: bytes, path: str) -> CodeType:
        rewriter, tree = Rewriter(), compile(source, path, "exec", ast.PyCF_ONLY_AST, dont_inherit=True)
        self._clauses[path] = rewriter.clauses
        with contextlib.suppress(SyntaxError, RecursionError):  # The added blocks can exceed Python's limit of 20 nested blocks.
            return compile(rewriter.visit(tree), path, "exec", dont_inherit=True)
        compile(source, path, "exec", dont_inherit=True)  # This reports a syntax error of the module itself.
        raise ImportError(f"{os.path.basename(path)} is nested too deeply for the simulator. Split its deepest function, or install the module as a package")

    def is_program(self, frame: FrameType) -> bool:
        return frame.f_code.co_filename in self._clauses

    def _has_passed_program(self, error: BaseException) -> bool:
        return any(self.is_program(frame) for frame, _ in traceback.walk_tb(error.__traceback__))

    def _has_clause(self, error: BaseException, innermost: FrameType) -> bool:
        """Returns true if an except clause on the stack names the error's class, and will catch the error after the cleanup."""
        for frame, line in traceback.walk_stack(innermost):
            for clause in self._clauses.get(frame.f_code.co_filename, ()):
                if line in clause.lines and clause.function == frame.f_code.co_name:
                    with contextlib.suppress(Exception):  # The clause can name a type that is not defined yet.
                        code, names = compile(clause.types, "<clause>", "eval"), frame.f_code.co_varnames + frame.f_code.co_freevars + frame.f_code.co_cellvars
                        types = eval(code, frame.f_globals, frame.f_locals if set(code.co_names) & set(names) else {})  # f_locals keeps a copy.
                        if isinstance(error, types) and not isinstance(Exception(), types):
                            return True
        return False

    def add(self, error: BaseException, frame: int = 0) -> None:
        if isinstance(error, AssertionError):
            self._fail(error)
        if _is_followed(error) and CAUGHT not in vars(error):
            self.notes.setdefault(id(error), Note(error, self._now(), frame))

    def replaced_by(self, error: BaseException) -> list[BaseException]:
        """Returns the uncaught exceptions of the program that `error` has replaced."""
        return [old for old in _chain(error.__context__, "__context__") if _is_followed(old) and CAUGHT not in vars(old) and self._has_passed_program(old)]

    def _warn_unless_noted(self, error: BaseException | None) -> None:
        """Only warns of a mistake that a library's cleanup holds or has replaced, because the library may handle the mistake."""
        if error and is_mistake(error) and id(error) not in self.notes and CAUGHT not in vars(error) and self._has_passed_program(error):
            self._warn("cleanup code in a library may have hidden", error)

    def _check_context(self, error: BaseException) -> None:
        causes = [id(cause) for cause in _chain(error, "__cause__")]
        for old in self.replaced_by(error):
            if id(old) not in causes:
                self._warn_unless_noted(old)

    def expect(self, error: BaseException) -> None:
        vars(error)[EXPECTED] = True

    def note_task(self, error: BaseException, is_retrieved: bool) -> None:
        for member in members(error):
            if not is_retrieved:
                vars(member).pop(CAUGHT, None)
            if self._has_passed_program(member) or not isinstance(member, OSError):  # The client catches the errors of its sockets.
                self.add(member)
        for old in self.replaced_by(error):
            self.add(old)

    def forget(self, caught: Any) -> None:
        for error in caught:
            for member in _chain(error, "__cause__"):  # `raise ... from` converts an exception on purpose.
                vars(member)[CAUGHT] = True
                self.notes.pop(id(member), None)

    # Only the rewritten code calls the following methods. It keeps no exception in a variable, which would keep the frame alive.

    def note(self, block: int = 0) -> None:
        """Notes the exception before cleanup code runs."""
        error, frame = sys.exc_info()[1], sys._getframe(1)
        assert error is not None
        self._check_context(error)
        if isinstance(error, AssertionError):
            for caller, line in list(traceback.walk_stack(frame))[1:]:
                error.__traceback__ = TracebackType(error.__traceback__, caller, caller.f_lasti, line)
        for member in filter(_is_followed, members(error)):
            vars(member).pop(CAUGHT, None)
            if not isinstance(member, AssertionError) and self._has_clause(member, frame):
                self.forget([member])
            else:
                self.add(member, id(frame))
                self.notes[id(member)] = self.notes[id(member)]._replace(block=(id(frame), block))

    def _notes_of(self, block: int) -> list[Note]:
        key = id(sys._getframe(2)), block
        return [note for note in self.notes.values() if note.block == key]

    def enter(self, block: int) -> None:
        for note in self._notes_of(block):
            self.notes[id(note.error)] = note._replace(block=None)

    def exit(self, block: int) -> None:
        self.forget([note.error for note in self._notes_of(block)])

    def catch(self, catches_all: bool) -> None:
        error = sys.exc_info()[1]
        assert error is not None
        for member in filter(is_mistake, members(error) if catches_all else ()):
            self._warn("a clause for all exceptions has caught", member)
        self._check_context(error)
        self.forget([error])

    def leave(self) -> None:
        """Removes the note of an exception that has survived a function's cleanup, because the caller may be a library that catches it."""
        for error in _chain(sys.exc_info()[1], "__cause__"):
            if id(error) in self.notes and self.notes[id(error)].frame == id(sys._getframe(1)):
                del self.notes[id(error)]
