"""Finds the packages of the project that pyproject.toml describes, and adds its compiled modules."""

import os
import sys
import tomllib
from pathlib import Path

from setuptools import find_packages, setup

ROOT = Path(__file__).parent
sys.path.insert(0, str(ROOT))

from kernel_build.command import BuildKernels, extensions, whole_modules  # noqa: E402 - needs the line above

project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
names = project["tool"]["setuptools"]["package-dir"]
folders = {package: ROOT / folder for package, folder in names.items()}
subpackages = [f"{package}.{name}" for package, folder in folders.items() for name in find_packages(folder)]
compiled = []
if os.environ.get("SPLITBRAIN_BUILD_KERNELS") != "0":  # `make demo` compiles them after its runs
    compiled = [*extensions(folders), *whole_modules(folders)]
setup(packages=[*folders, *subpackages], ext_modules=compiled, cmdclass={"build_ext": BuildKernels})
