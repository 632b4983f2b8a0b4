# SPDX-License-Identifier: GPL-2.0-or-later
"""For tests that run guestfish, which the group `guestfish` of tools/packages installs."""
import glob
import shutil
import unittest

needs_guestfish = unittest.skipUnless(shutil.which("guestfish") and glob.glob("/boot/vmlinuz-*"), "needs guestfish, and a kernel for it")
EMULATED = {"LIBGUESTFS_BACKEND_SETTINGS": "force_tcg"}  # as for all guests of the tests; nested KVM can hang
