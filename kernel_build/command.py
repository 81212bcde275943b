"""The setuptools command that compiles kernels and whole modules, in parallel and with a cache.

Built modules are cached by a hash of all their inputs, in `build/kernels` or in the directory that
SPLITBRAIN_BUILD_CACHE names. On Windows, or without a working C compiler, the package is built without
them.
"""

from __future__ import annotations

import gc
import os
import shutil
import sys
import sysconfig
from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor, as_completed
from contextlib import suppress
from functools import cached_property
from hashlib import sha256
from importlib import import_module
from importlib.metadata import version
from multiprocessing import get_all_start_methods, get_context
from pathlib import Path
from runpy import run_path
from types import ModuleType
from typing import TYPE_CHECKING

from setuptools import Extension
from setuptools.command.build_ext import build_ext
from setuptools.errors import CCompilerError, ExecError, PlatformError

from .declarations import declarations
from .sources import Tree
from .translate import translate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

FLAGS = ["-O1", "-g0", "-fwrapv", "-w"]
"""-O2 takes twice as long to compile and gains little. The hash functions rely on wrapping arithmetic."""

DIRECTIVES = "language_level=3,annotation_typing=False,auto_pickle=False,binding=False"
"""For whole modules. Cython's own reading of annotations would refuse a subclass of `int` or `str`."""

JOB_MEGABYTES = 400
"""What Cython and the C compiler need together, for the largest module."""

GC_THRESHOLD = 200_000
"""Cython makes large trees and little garbage. By default, Python looks for it after every 700 objects."""


class Kernels(Extension):
    """The extension module of one package."""

    def __init__(self, package: str, tree: Tree, kernels: Sequence[tuple[str, str]]) -> None:
        super().__init__(f"{package}._kernels", [], extra_compile_args=FLAGS)
        self._tree = tree
        self._kernels = kernels

    @cached_property
    def code(self) -> str:
        """The Cython source. It is made on demand, since pip runs setup.py twice more, for metadata."""
        tree = self._tree
        return translate(tree, [tree.runtime.written(tree.value(*each)) for each in self._kernels])

    @property
    def inputs(self) -> list[str]:
        """All that the compiled code depends on, apart from the tools."""
        return [self.name, self.code]

    def write(self, folder: Path) -> list[str]:
        """Write the sources, and return Cython's arguments. The last is the file to compile."""
        (folder / "kernels.pyx").write_text(self.code, encoding="utf-8")
        return ["--module-name", self.name, "kernels.pyx"]


class WholeModule(Extension):
    """One of `WHOLE_MODULES`. `declared` has the declarations of its package, by module."""

    def __init__(
        self, package: str, folder: str, module: str, code: str, declared: Mapping[str, str]
    ) -> None:
        # Floats must round as in the interpreter, which never fuses a multiplication with an addition.
        super().__init__(f"{package}.{folder}.{module}", [], extra_compile_args=[*FLAGS, "-ffp-contract=off"])
        self.code = code
        self._declared = declared
        self._file = Path(*package.split("."), f"{module}.py")
        self.inputs = [str(self._file), code, DIRECTIVES, *declared.values()]

    def write(self, folder: Path) -> list[str]:
        """Write the sources, and return Cython's arguments. The last is the file to compile."""
        source = folder / self._file
        source.parent.mkdir(parents=True, exist_ok=True)
        for package in self._file.parents[:-1]:
            (folder / package / "__init__.py").touch()
        source.write_text(self.code, encoding="utf-8")
        for module, text in self._declared.items():
            source.with_name(f"{module}.pxd").write_text(text, encoding="utf-8")
        return ["--directive", DIRECTIVES, str(self._file)]


def whole_modules(folders: Mapping[str, Path]) -> list[Extension]:
    """Return an extension for each module that is compiled as a whole."""
    listed = run_path(str(folders["splitbrain"] / "kernels/runtime.py"))
    found = []
    for package, modules in listed["by_package"]().items():
        top = max((each for each in folders if f"{package}.".startswith(f"{each}.")), key=len)
        home = folders[top].joinpath(*package.removeprefix(top).split("."))
        sources = {module: (home / f"{module}.py").read_text(encoding="utf-8") for module in modules}
        folder = listed["compiled_folder"](package, str(home))
        declared = declarations(sources)
        found += [WholeModule(package, folder, module, code, declared) for module, code in sources.items()]
    return found


def extensions(folders: Mapping[str, Path]) -> list[Extension]:
    """Return an extension module for each package that has kernels."""
    tree = Tree(folders)
    return [Kernels(package, tree, kernels) for package, kernels in tree.kernels().items()]


def _jobs_within_budget() -> int:
    """Return how many modules may be compiled at once, by the budget of all other pools."""
    source = Path(__file__).parents[1] / "harness"
    # The packages themselves can't be imported before they are installed, so empty ones stand in for them.
    for name, folder in (("source", source), ("source.support", source / "support")):
        sys.modules[name] = ModuleType(name)
        sys.modules[name].__path__ = [str(folder)]
    return int(import_module("source.support.resources").workers(megabytes=JOB_MEGABYTES))


def _tell(message: str) -> None:
    """Write to the build's log. pip shows that only with --verbose, so then write to the terminal too."""
    print(message, file=sys.stderr)  # noqa: T201
    if not sys.stderr.isatty() and "build_ext" not in sys.argv:
        with suppress(OSError), Path("/dev/tty").open("w", encoding="utf-8") as terminal:
            terminal.write(f"\n  {message}\n")


def _run_cython(folder: Path, arguments: Sequence[str]) -> Path:
    """Run Cython's command in this worker process, and return the C file."""
    from Cython.Compiler.Main import setuptools_main

    # Cython remembers files by their paths, and the relative ones recur in each folder.
    source = folder / arguments[-1]
    gc.set_threshold(GC_THRESHOLD)
    os.chdir(folder)
    sys.argv = ["cython", *arguments[:-1], str(source)]
    setuptools_main()
    return source.with_suffix(".c")


class BuildKernels(build_ext):
    """Builds the extension modules that are not in the cache."""

    def build_extensions(self) -> None:
        """Build all, or none if there is no compiler."""
        # The flags are those of GCC and Clang, and Cython runs in forked processes.
        if self.compiler.compiler_type != "unix" or "fork" not in get_all_start_methods():
            _tell("splitbrain: the kernels need a Unix compiler; they stay uncompiled")
            self.extensions = []
            return
        missing = [each for each in self.extensions if not self._cached(each).exists()]
        if missing and not self._compiler_works():
            _tell("splitbrain: no C compiler or no Python.h; the kernels stay uncompiled")
            self.extensions = []
            return
        if missing:
            _tell(f"splitbrain: compiling {len(missing)} C extensions")
            self._compile(sorted(missing, key=lambda each: -len(each.code)))
        for each in self.extensions:
            target = Path(self.get_ext_fullpath(each.name))
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(self._cached(each), target)

    def copy_extensions_to_source(self) -> None:
        """Make the folders of whole modules first: they are no packages, so the source tree lacks them."""
        for each in self.extensions:
            Path(self.get_ext_fullpath(each.name)).parent.mkdir(exist_ok=True)
        super().copy_extensions_to_source()

    def _cached(self, extension: Kernels | WholeModule) -> Path:
        made_of = "\n".join([*extension.inputs, *self._tools])
        cache = Path(os.environ.get("SPLITBRAIN_BUILD_CACHE") or "build/kernels")
        return cache / f"{sha256(made_of.encode()).hexdigest()[:32]}.so"

    @cached_property
    def _tools(self) -> list[str]:
        python = [sysconfig.get_config_var("EXT_SUFFIX"), sysconfig.get_platform(), sys.version]
        return [*python, version("cython"), *self.compiler.compiler_so, *self.compiler.linker_so, *FLAGS]

    def _compiler_works(self) -> bool:
        probe = Path(self.build_temp, "probe.c")
        probe.parent.mkdir(parents=True, exist_ok=True)
        probe.write_text("#include <Python.h>\n")
        try:
            self.compiler.compile([str(probe)], output_dir=self.build_temp)
        except (CCompilerError, ExecError, PlatformError):
            return False
        return True

    def _compile(self, missing: Sequence[Kernels | WholeModule]) -> None:
        folders = []
        arguments = []
        for extension in missing:
            folder = Path(self.build_temp, extension.name).resolve()
            folder.mkdir(exist_ok=True)
            folders.append(folder)
            arguments.append(extension.write(folder))
        jobs = min(_jobs_within_budget(), len(missing))
        # Cython takes longer to warm up than to translate a module, so its processes are used again.
        # They are forked, since a spawned one would run setup.py once more.
        with ProcessPoolExecutor(jobs, get_context("fork")) as cython, ThreadPoolExecutor(jobs) as compilers:
            translations = [
                cython.submit(_run_cython, *each) for each in zip(folders, arguments, strict=True)
            ]
            builds = [
                compilers.submit(self._compile_c, *each) for each in zip(missing, translations, strict=True)
            ]
            for count, build in enumerate(as_completed(builds), start=1):
                build.result()
                _tell(f"splitbrain: compiled {count} of {len(missing)}")

    def _compile_c(self, extension: Kernels | WholeModule, translation: Future[Path]) -> None:
        extension.sources = [str(translation.result())]
        self.build_extension(extension)
        cached = self._cached(extension)
        cached.parent.mkdir(parents=True, exist_ok=True)
        unfinished = cached.with_suffix(f".{os.getpid()}")  # other builds may share the cache
        shutil.copy(self.get_ext_fullpath(extension.name), unfinished)
        unfinished.replace(cached)
