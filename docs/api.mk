# The OpenAPI document, and the reference in docs/api.md (decision 0050).
all: $(B)/openapi.json

$(B)/openapi.json: $(B)/storaged $(wildcard storaged/api/routes/*.answers storaged/modules/*/*.answers tools/openapi/*.py)
	$(if $(Q),@echo "  GEN     $@")
	$(Q)python3 -B tools/openapi/document.py $< storaged $(VERSION) > $@

.PHONY: api-docs
api-docs: $(B)/openapi.json ## regenerate the reference in docs/api.md
	$(Q)python3 -B tools/openapi/reference.py $< docs/api.md > $(B)/api.md && mv $(B)/api.md docs/api.md
