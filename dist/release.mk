# What a release consists of: packages, an apt repository, a source tarball, a bill of materials (docs/install.md).
DEBS ?= build/deb
TARBALL := $(B)/storaged-$(VERSION).tar.gz

$(patsubst %.c,$(B)/obj/%.o,$(shell grep -rl --include='*.c' STORAGED_VERSION storaged cli clusterfs)): debian/changelog

.PHONY: deb apt-repo dist sbom

deb: ## packages for this machine's Debian release, in build/deb
	$(Q)tools/make-deb . "$(DEBS)"

apt-repo: ## add them to the apt repository DIR=, signed with the GnuPG key KEY=
	$(Q)tools/make-apt-repo "$(DEBS)" "$(DIR)" "$(KEY)"

dist: ## source tarball of the last commit, in build/
	$(Q)test -e .git || { echo "make dist needs a git clone" >&2; exit 1; }
	$(Q)git diff --quiet HEAD || echo "warning: uncommitted changes are not in the tarball" >&2
	$(Q)mkdir -p $(B) && git archive --prefix=storaged-$(VERSION)/ -o $(TARBALL) HEAD
	$(Q)echo $(TARBALL)
