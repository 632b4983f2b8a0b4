# SPDX-License-Identifier: GPL-2.0-or-later
# Ansible's modules for Proxmox VE. tests/system/api/test_clients.py runs this and sets the variables.
- hosts: localhost
  gather_facts: false
  vars:
    admin: &admin
      api_host: "{{ address }}"
      api_user: ann@pve
      api_password: "{{ password }}"
      validate_certs: true
    auditor: &auditor
      api_host: "{{ address }}"
      api_user: bob@pve
      api_token_id: all
      api_token_secret: "{{ secret }}"
      validate_certs: true
    image: &image
      node: n1
      storage: st
      content_type: iso
      template: a.iso
  tasks:
    - community.general.proxmox_storage_info: {<<: *admin, storage: st}
      register: storages
    - community.general.proxmox_user_info: {<<: *admin, userid: bob@pve}
      register: users
    - community.general.proxmox_template: {<<: [*admin, *image], src: "{{ iso }}"}
      loop: [first, again]
      register: uploads
    - community.general.proxmox_tasks_info: {<<: *auditor, node: n1}
      register: history
    - community.general.proxmox_template: {<<: [*auditor, *image], state: absent}
      register: refusal
      ignore_errors: true
    - community.general.proxmox_template: {<<: [*admin, *image], state: absent}
      register: removal
    - ansible.builtin.assert:
        that:
          - storages.proxmox_storages[0].content == ["images", "iso"]
          - users.proxmox_users[0].tokens[0].tokenid == "all"
          - uploads.results | map(attribute="changed") | list == [true, false]
          - history.proxmox_tasks[0].user == "ann@pve" and history.proxmox_tasks[0].status == "OK"
          - refusal is failed and "Datastore.Allocate" in refusal.msg
          - removal is changed
