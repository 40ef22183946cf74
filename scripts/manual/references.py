"""references.py - generates the references of the commands and of the Python package, which only the site contains."""
import dataclasses
import importlib
import inspect
import json
import re
import subprocess
from typing import Any, Iterator

SIGNATURE_WIDTH = 100


def code_block(text: str, language: str = "text") -> str:
    return f"````{language}\n{text.rstrip()}\n````"


def commands_page(program: str) -> str:
    def help_text(*words: str) -> str:
        return subprocess.run([program, "help", *words], stdout=subprocess.PIPE, text=True, check=True).stdout

    separator = "\nglobal options:\n"
    parts = ["---\nhide: [navigation]\n---",  # The help texts need the width of the sidebar.
             "# Commands", "`ghostnet help COMMAND` prints the same texts.", code_block(help_text()),
             "## Global options", code_block(help_text("help").split(separator)[1])]
    for command in map(json.loads, help_text("--json").splitlines()):
        parts += [f"## {command['name']}", code_block(help_text(*command["name"].split()).split(separator)[0])]
    return "\n\n".join(parts)


def annotation_text(annotation: Any) -> str:
    text = annotation if isinstance(annotation, str) else inspect.formatannotation(annotation)
    return re.sub(r"\bghostnet\.\w+\.", "", text)


def parameter_text(parameter: inspect.Parameter) -> str:
    text = str(parameter.replace(annotation=parameter.empty, default=parameter.empty))
    if parameter.annotation is not parameter.empty:
        text += f": {annotation_text(parameter.annotation)}"
    return text if parameter.default is parameter.empty else f"{text} = {parameter.default!r}"


def signature_block(name: str, function: Any) -> str:
    signature = inspect.signature(function)
    parameters: list[str] = []
    for parameter in signature.parameters.values():
        if parameter.kind is parameter.KEYWORD_ONLY and not any(text.startswith("*") for text in parameters):
            parameters.append("*")
        if parameter.name != "self":
            parameters.append(parameter_text(parameter))
    has_result = not inspect.isclass(function) and signature.return_annotation is not signature.empty
    result = f" -> {annotation_text(signature.return_annotation)}" if has_result else ""
    listed = ", ".join(parameters)
    if len(name + listed + result) > SIGNATURE_WIDTH:
        listed = "".join(f"\n    {text}," for text in parameters) + "\n"
    return code_block(f"{'async ' if inspect.iscoroutinefunction(function) else ''}{name}({listed}){result}", "python")


def description(item: Any) -> str:
    """Returns the item's own docstring, but not the signature that a dataclass has by default."""
    text = inspect.cleandoc(item.__doc__ or "")
    return "" if inspect.isclass(item) and text.startswith(f"{item.__name__}(") else text


def class_section(cls: Any) -> Iterator[str]:
    name = cls.__name__
    yield f"### {name}"
    if dataclasses.is_dataclass(cls) or name in ("Client", "Peer"):  # Programs do not construct the other classes.
        yield signature_block(name, cls)
    bases = [f"`{base.__name__}`" for base in cls.__bases__ if base.__name__ not in ("object", "Generic")]
    if bases:
        yield f"This class extends {' and '.join(bases)}."
    yield description(cls)
    for key, member in vars(cls).items():
        if key.startswith("_"):
            continue
        if isinstance(member, property):
            result = annotation_text(member.fget.__annotations__["return"])
            yield from (f"#### {name}.{key}", code_block(f"{key}: {result}", "python"), description(member))
        elif inspect.isroutine(member):
            yield from (f"#### {name}.{key}", signature_block(key, getattr(cls, key)), description(member))


def python_page() -> str:
    package, models, errors, sim = (importlib.import_module("ghostnet" + name) for name in ("", ".models", ".errors", ".sim"))
    classes = [getattr(module, name) for module in (package, sim) for name in sorted(module.__all__)]
    sections = {package: "Classes", models: "Arguments and results", errors: "Exceptions", sim: "ghostnet.sim"}
    parts = ["# Python reference", "The [guide](../docs/guides/python.md) shows how to install and use the package."]
    for module, title in sections.items():
        parts += [f"## {title}", description(module)]
        for cls in filter(inspect.isclass, classes):
            home = inspect.getmodule(cls)
            if module is (home if home in sections else package):
                parts += class_section(cls)
    return "\n\n".join(parts)
