# The plugin for Proxmox VE. It is found below /usr only, so another prefix gets it only where Proxmox VE is installed.
.PHONY: install-pve
install: $(if $(filter /usr,$(prefix))$(wildcard $(DESTDIR)/usr/share/perl5/PVE/Storage.pm),install-pve)
install-pve:
	install -D -m 0644 -t $(DESTDIR)/usr/share/perl5/PVE/Storage/Custom pve/StoragedPlugin.pm
	install -D -m 0755 -t $(DESTDIR)/usr/share/storaged pve/pve-check
