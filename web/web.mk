# The web interface (docs/howto/web.md). Only `make web` needs Node.js and the network: the other targets take
# what it has built, or web/prebuilt, which the source tarball brings.
WEB := build/web
WEB_MODULES := web/node_modules/.installed
WEB_TYPES := web/src/api/openapi.ts
WEB_SOURCES := $(filter-out $(WEB_TYPES) %.test.ts,$(shell find web/src web/tools -type f)) \
               web/index.html web/vite.config.ts web/NOTICES.txt $(MESSAGE_BOOK)
MANUAL_MAN_PAGES = $(BUILT_MAN) $(MAN5) $(MAN7) $(MAN8) $(wildcard pve/*.8)
HAVE_NPM := $(shell command -v npm)

.PHONY: web web-types web-prebuilt web-current install-web check-web

web: $(WEB)/manual/index.html ## build the web interface and its manual into build/web (needs Node.js 26 or later, npm and mandoc)

web-types: $(WEB_TYPES) ## generate the web interface's types from the OpenAPI document

check-web: all web ## tests of the web interface, in Chromium; also compares the screenshots of docs/web
	$(Q)COMPARE_SCREENSHOTS=1 $(RUN_TESTS) web

soak-tests: $(if $(HAVE_NPM),web)
soak-lab: $(if $(HAVE_NPM),web)
lint: $(if $(HAVE_NPM),web-types)

$(WEB_MODULES): web/package-lock.json
	$(if $(HAVE_NPM),,$(error The web interface needs Node.js 26 or later, with npm: install it from https://nodejs.org))
	$(Q)cmp -s $< $@ || (cd web && npm ci >&2)
	$(Q)cp $< $@

$(WEB)/index.html: $(WEB_SOURCES) $(WEB_MODULES)
	$(if $(Q),@echo "  VITE    $(WEB)" >&2)
	$(Q)cd web && node_modules/.bin/vite build --logLevel warn >&2

# Vite empties the folder, so the manual comes after it.
$(WEB)/manual/index.html: $(WEB)/index.html $(wildcard web/manual/*) $(DOC_FILES) $(BUILT_PAGES) $(MANUAL_MAN_PAGES) NEWS
	$(if $(Q),@echo "  MANUAL  $(@D)" >&2)
	$(Q)command -v mandoc > /dev/null || { echo "The manual needs mandoc: run tools/deps web" >&2; exit 1; }
	$(Q)rm -rf $(@D)
	$(Q)BUILT_PAGES="$(BUILT_PAGES)" MAN_PAGES="$(MANUAL_MAN_PAGES)" \
	   web/node_modules/.bin/eleventy --config=web/manual/eleventy.config.ts --output=$(@D) --quiet >&2

$(WEB_TYPES): $(B)/openapi.json $(WEB_MODULES)
	$(Q)web/node_modules/.bin/openapi-typescript $< > $@

all: web-prebuilt
web-prebuilt:
ifneq ($(wildcard web/prebuilt),)
	$(Q)test -e $(WEB)/index.html || { mkdir -p $(WEB) && cp -R web/prebuilt/. $(WEB); }
else ifeq ($(filter web asan-programs check-web,$(MAKECMDGOALS))$(VARIANT)$(wildcard $(WEB)/index.html),)
	@echo "The web interface is left out: \`make web\` builds it, with Node.js and npm." >&2
endif

# Once it has been built here, it is brought up to date before it is installed or packaged.
WEB_WAS_BUILT := $(and $(HAVE_NPM),$(wildcard $(WEB_MODULES)),$(wildcard $(WEB)/index.html))
web-current: $(if $(WEB_WAS_BUILT)$(filter web,$(MAKECMDGOALS)),web,web-prebuilt)
deb: web-current
dist: web
install: install-web

install-web: web-current
	rm -rf $(DESTDIR)$(prefix)/share/storaged/web
	install -d $(DESTDIR)$(prefix)/share/storaged/web
	test ! -e $(WEB)/index.html || cp -R $(WEB)/. $(DESTDIR)$(prefix)/share/storaged/web
	chmod -R u=rwX,go=rX $(DESTDIR)$(prefix)/share/storaged/web
