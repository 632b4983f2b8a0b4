# The plugin for Proxmox VE. It is found below /usr only, so another prefix gets it only where Proxmox VE is installed.
PVE_PLUGINS := $(DESTDIR)/usr/share/perl5/PVE/Storage/Custom

# The table of properties lies among the modules, so that pve/ is a complete plugin wherever it is loaded or copied.
# All builds of a checkout share it, so it is replaced in one step, and only if it differs.
PVE_PROPERTIES := pve/Storaged/AddedProperties.pm
all: $(PVE_PROPERTIES)
$(PVE_PROPERTIES): $(B)/AddedProperties.pm
	$(Q)cmp -s $< $@ || { cp $< $@.$(B) && mv $@.$(B) $@; }

$(B)/AddedProperties.pm: tools/pve-properties $(B)/storaged $(B)/storaged-worker $(INSTALLED_PLUGINS:%=$(B)/plugins/%.so)
	$(if $(Q),@echo "  GEN     $@")
	$(Q)python3 -B $< $(B)/storaged $(filter %.so,$^) > $@

.PHONY: install-pve
install: $(if $(filter /usr,$(prefix))$(wildcard $(DESTDIR)/usr/share/perl5/PVE/Storage.pm),install-pve)
install-pve: $(PVE_PROPERTIES)
	install -D -m 0644 -t $(PVE_PLUGINS)/Storaged pve/Storaged/*.pm
	install -D -m 0644 -t $(PVE_PLUGINS) pve/StoragedPlugin.pm
	install -D -m 0755 -t $(DESTDIR)/usr/share/storaged pve/pve-check pve/pve-apt-check pve/pve-notify
	install -D -m 0644 -t $(DESTDIR)/usr/share/pve-manager/templates/default pve/templates/*.hbs
	install -D -m 0644 pve/apt.conf $(DESTDIR)$(sysconfdir)/apt/apt.conf.d/50storaged-pve
	install -D -m 0755 -t $(DESTDIR)/usr/sbin pve/storaged-emergency-start pve/storaged-pve-trial
	install -D -m 0644 -t $(DESTDIR)/usr/share/man/man8 pve/storaged-emergency-start.8 pve/storaged-pve-trial.8
