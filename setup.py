"""Adds the compiled kernels and modules to the package that pyproject.toml describes."""

import sys
import tomllib
from pathlib import Path

from setuptools import setup

ROOT = Path(__file__).parent
sys.path.insert(0, str(ROOT))

from kernel_build.command import BuildKernels, extensions, whole_modules  # noqa: E402 - needs the line above

names = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["setuptools"]["package-dir"]
folders = {package: ROOT / folder for package, folder in names.items()}
compiled = [*extensions(folders), *whole_modules(folders["splitbrain"])]
setup(ext_modules=compiled, cmdclass={"build_ext": BuildKernels})
