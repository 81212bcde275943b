"""Adds the compiled kernels to the package that pyproject.toml describes."""

import sys
import tomllib
from pathlib import Path

from setuptools import setup

ROOT = Path(__file__).parent
sys.path.insert(0, str(ROOT))

from kernel_build.command import BuildKernels, extensions  # noqa: E402 - it is found through the line above

names = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["setuptools"]["package-dir"]
folders = {package: ROOT / folder for package, folder in names.items()}
setup(ext_modules=extensions(folders), cmdclass={"build_ext": BuildKernels})
