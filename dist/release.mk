# What a release consists of: packages, an apt repository, a source tarball, a bill of materials (docs/reference/install.md).
DEBS ?= build/deb
TARBALL := $(B)/storaged-$(VERSION).tar.gz
SBOM := $(B)/storaged-$(VERSION).spdx

$(patsubst %.c,$(B)/obj/%.o,$(shell grep -rl --include='*.c' STORAGED_VERSION storaged cli clusterfs)): debian/changelog

.PHONY: deb apt-repo dist sbom

deb: ## packages for this machine's Debian release, in build/deb
	$(Q)tools/make-deb . "$(DEBS)"

apt-repo: $(filter deb,$(MAKECMDGOALS)) ## add them to the signed apt repository DIR= (build/apt), which nodes reach at URL=
	$(Q)tools/make-apt-repo "$(DEBS)" "$(or $(DIR),build/apt)" "$(KEY)" "$(URL)"

dist: ## source tarball of the last commit with the built web interface, in build/
	$(Q)test -e .git || { echo "make dist needs a git clone" >&2; exit 1; }
	$(Q)git diff --quiet HEAD || echo "warning: uncommitted changes are not in the tarball, except in its built web interface" >&2
	$(Q)mkdir -p $(B) && git archive --prefix=storaged-$(VERSION)/ -o $(TARBALL:.gz=) HEAD
	$(Q)tar -rf $(TARBALL:.gz=) --sort=name --owner=root:0 --group=root:0 --mode=u=rwX,go=rX --mtime=@$$(git log -1 --format=%ct) \
	   --transform='s|^$(WEB)|storaged-$(VERSION)/web/prebuilt|' $(WEB)
	$(Q)gzip -nf $(TARBALL:.gz=)
	$(Q)echo $(TARBALL)

# reuse takes the licence of files without an SPDX tag from .reuse/dep5, which has the format of debian/copyright.
sbom: dist ## SPDX bill of materials of that tarball, in build/
	$(Q)command -v reuse > /dev/null || { echo "make sbom needs the package reuse" >&2; exit 1; }
	$(Q)set -e; work=$$(mktemp -d); trap 'rm -rf $$work' EXIT; tar -C $$work -xf $(TARBALL); cd $$work/storaged-$(VERSION); \
	   install -D -m 0644 debian/copyright .reuse/dep5; reuse spdx -o "$(abspath $(SBOM))"
	$(Q)sed -i '1s/SPDX-2.1/SPDX-2.2/' $(SBOM) # the first version with package URLs
	$(Q)sed -i '/^Relationship: /s/ describes / DESCRIBES /' $(SBOM) # Debian 12's reuse writes lower case, which SPDX parsers reject
	$(Q)awk -f dist/bundled-packages.awk $(WEB)/licenses.txt >> $(SBOM)
	$(Q)echo $(SBOM)
