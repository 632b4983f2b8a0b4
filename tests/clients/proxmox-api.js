// SPDX-License-Identifier: GPL-2.0-or-later
// The life of a storage through npm's proxmox-api, which has no uploads. tests/system/api/test_clients.py runs this.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import proxmoxApi, { ProxmoxEngine } from "proxmox-api";

const { host, port, password, token, path, clock } = JSON.parse(process.argv[2]);
const engine = new ProxmoxEngine({ host, port, username: "ann@pve", password, authTimeout: 60_000 });
const api = proxmoxApi(engine);
const node = api.nodes.$((await api.nodes.$get())[0].node);
const content = node.storage.$("st").content;

await api.storage.$post({ storage: "st", type: "dir", path, content: ["iso", "images"], nodes: "n1", shared: true });
const { digest, ...created } = await api.storage.$("st").$get();
assert.deepEqual(created, { storage: "st", type: "dir", path, content: "images,iso", nodes: "n1", shared: 1 });
await api.storage.$("st").$put({ digest, delete: ["nodes", "shared"] });
assert.equal((await api.storage.$get()).find((row) => row.storage === "st").nodes, undefined);

const volid = await content.$post({ vmid: 100, filename: "vm-100-disk-0.raw", size: "1M" });
assert.equal((await content.$(volid).$get()).size, 1 << 20);
const upid = await content.$(volid).$delete();
while ((await node.tasks.$(upid).status.$get()).status !== "stopped") await setTimeout(20);
const task = await node.tasks.$(upid).status.$get();
assert.deepEqual([task.upid, task.exitstatus], [upid, "OK"]);
assert.deepEqual(await content.$get(), []);

const [tokenID, tokenSecret] = token.split("=");
const auditor = proxmoxApi({ host, port, tokenID, tokenSecret });
assert.ok((await auditor.cluster.resources.$get({ type: "storage" })).some((row) => row.id === "storage/n1/st"));
await assert.rejects(auditor.storage.$("st").$delete(), /403.*Datastore\.Allocate/);

// Three hours later the ticket has expired. The client logs in again only if the status line has the words it knows.
const expired = engine.ticket;
writeFileSync(clock, String(3 * 3600));
await api.storage.$("st").$delete();
assert.notEqual(engine.ticket, expired);
await assert.rejects(api.storage.$("st").$get(), /500.*does not exist/);
