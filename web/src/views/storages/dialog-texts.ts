// These are apart from texts.ts, which the first page loads.
import { catalogue } from '../../i18n';

export const t = catalogue({
  manageNamed: ['Manage {id}', '{id} übernehmen', '接管 {id}', 'Перебрати керування {id}'],
  manageChanges: [
    'Guests keep running. This will change:',
    'Die Gäste laufen weiter. Das ändert sich:',
    '客户机将继续运行。将发生以下更改：',
    'Гостьові машини працюватимуть далі. Зміниться таке:',
  ],
  unmanageNamed: ['Stop managing {id}', '{id} zurückgeben', '停止接管 {id}', 'Припинити керування {id}'],
  unmanageEffect: [
    'Proxmox VE will use the storage without asking storaged. Guests keep running, but lose their leases. On a volume group with a lock manager they can no longer migrate.',
    'Proxmox VE nutzt den Speicher dann, ohne storaged zu fragen. Die Gäste laufen weiter, verlieren aber ihre Leases. Auf einer Volume-Gruppe mit Lock-Manager können sie nicht mehr migrieren.',
    'Proxmox VE 将不再询问 storaged 而直接使用该存储。客户机继续运行，但会失去租约。在带有锁管理器的卷组上，它们将无法再迁移。',
    'Proxmox VE використовуватиме сховище, не питаючи storaged. Гостьові машини працюватимуть далі, але втратять оренди. У групі томів із менеджером блокувань вони більше не зможуть мігрувати.',
  ],
  unmanageForce: [
    'Even if guests can then no longer start',
    'Auch wenn Gäste dann nicht mehr starten können',
    '即使客户机随后无法启动',
    'Навіть якщо гостьові машини більше не зможуть запуститися',
  ],
  disableNamed: ['Disable {id}', '{id} deaktivieren', '禁用 {id}', 'Вимкнути {id}'],
  restrictNamed: [
    'Restrict {id} to {nodes}',
    '{id} auf {nodes} beschränken',
    '将 {id} 限制到 {nodes}',
    'Обмежити {id} вузлами {nodes}',
  ],
  dataStays: [
    'No data is deleted.',
    'Es werden keine Daten gelöscht.',
    '不会删除任何数据。',
    'Дані не буде видалено.',
  ],
  onlyDefinition: [
    'The definition is removed from all nodes. No volume is deleted.',
    'Die Definition wird von allen Knoten entfernt. Kein Volume wird gelöscht.',
    '将从所有节点移除该定义，不会删除任何卷。',
    'Визначення буде вилучено з усіх вузлів. Жоден том не буде видалено.',
  ],
  volumesStay: [
    { one: '{n} volume ({size}) stays on it.', other: '{n} volumes ({size}) stay on it.' },
    'Verbleibende Volumes: {n} ({size}).',
    '将保留 {n} 个卷（{size}）。',
    'Залишиться томів: {n} ({size}).',
  ],
  guestsLoseAccess: [
    'These guests will no longer find their volumes: {guests}',
    'Diese Gäste finden ihre Volumes dann nicht mehr: {guests}',
    '这些客户机将无法找到其卷：{guests}',
    'Ці машини більше не знайдуть своїх томів: {guests}',
  ],
  notCounted: [
    'The volumes on {node} could not be counted',
    'Die Volumes auf {node} konnten nicht gezählt werden',
    '无法统计 {node} 上的卷',
    'Не вдалося порахувати томи на {node}',
  ],
});
