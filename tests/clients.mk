# npm packages for tests: an existing client of the API, and a validator of OpenAPI documents.
tests/clients/node_modules/.package-lock.json: tests/clients/package-lock.json
	$(Q)cd tests/clients && npm ci --loglevel=error

.PHONY: clients
clients check-system: $(if $(shell command -v npm),tests/clients/node_modules/.package-lock.json)
