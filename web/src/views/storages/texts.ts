import { catalogue } from '../../i18n';

export const t = catalogue({
  storages: ['Storages', 'Speicher', '存储', 'Сховища'],
  count: [
    { one: '{n} storage.', other: '{n} storages.' },
    '{n} Speicher.',
    '{n} 个存储。',
    { one: '{n} сховище.', few: '{n} сховища.', other: '{n} сховищ.' },
  ],
  used: ['{space} used', '{space} belegt', '已用 {space}', 'Зайнято {space}'],
  fullest: ['fullest, {node}:', 'max. {node}:', '最满 {node}：', 'макс. {node}:'],
  allNodes: ['all {n}', 'alle {n}', '全部 {n} 个', 'усі {n}'],
  filter: ['Filter storages', 'Speicher filtern', '筛选存储', 'Фільтр сховищ'],
  filterHint: ['Name, type, server', 'Name, Typ, Server', '名称、类型、服务器', 'Назва, тип, сервер'],
  all: ['All', 'Alle', '全部', 'Усі'],
  shared: ['Shared', 'Gemeinsam', '共享', 'Спільні'],
  attention: ['Need attention', 'Auffällig', '需要关注', 'Потребують уваги'],
  noMatch: [
    'No storage matches the filter',
    'Kein Speicher passt zum Filter',
    '没有符合筛选条件的存储',
    'Жодне сховище не відповідає фільтру',
  ],
  empty: ['No storages yet', 'Noch keine Speicher', '尚无存储', 'Сховищ ще немає'],
  emptyHint: [
    'Guests need one for their disks.',
    'Gäste brauchen einen für ihre Disks.',
    '客户机的磁盘需要存储。',
    'Гостьовим машинам потрібне сховище для дисків.',
  ],
  notAllowed: [
    'You may not see the storages of this cluster',
    'Sie dürfen die Speicher dieses Clusters nicht sehen',
    '您无权查看此集群的存储',
    'Ви не маєте права бачити сховища цього кластера',
  ],

  management: [
    'Management by storaged…',
    'Verwaltung durch storaged…',
    '由 storaged 接管…',
    'Керування через storaged…',
  ],

  isSilent: ['{name} does not answer', '{name} antwortet nicht', '{name} 无响应', '{name} не відповідає'],
  isUnusable: ['{name} is not available', '{name} ist nicht verfügbar', '{name} 不可用', '{name} недоступне'],
  isDegraded: [
    '{name} is degraded',
    '{name} ist beeinträchtigt',
    '{name} 已降级',
    '{name} працює з обмеженнями',
  ],
  isFull: [
    '{id} is {percent} full',
    '{id} ist zu {percent} voll',
    '{id} 已用 {percent}',
    '{id} заповнено на {percent}',
  ],
  onNodes: ['{id} on {nodes}', '{id} auf {nodes}', '{nodes} 上的 {id}', '{id} на {nodes}'],
  affects: [
    'Affected guests: {guests}.',
    'Betroffene Gäste: {guests}.',
    '受影响的客户机：{guests}。',
    'Стосується машин: {guests}.',
  ],
  affectsNobody: [
    'No known guest uses it there.',
    'Kein bekannter Gast nutzt ihn dort.',
    '该处没有已知的客户机使用它。',
    'Жодна відома машина його там не використовує.',
  ],
  stillChecking: [
    'Checks are still running…',
    'Prüfungen laufen noch…',
    '检查仍在进行…',
    'Перевірки ще тривають…',
  ],
  fewerChecks: [
    'Your rights hide some checks.',
    'Mit Ihren Rechten sehen Sie nicht alle Prüfungen.',
    '您的权限无法查看部分检查。',
    'З вашими правами видно не всі перевірки.',
  ],
  seeWhy: ['See why', 'Ursache ansehen', '查看原因', 'Дізнатися чому'],

  sharedTypes: ['Used by several nodes', 'Von mehreren Knoten genutzt', '多节点共用', 'Для кількох вузлів'],
  localTypes: ['On one node', 'Auf einem Knoten', '单个节点', 'На одному вузлі'],
  otherTypes: ['Other plugins', 'Weitere Plugins', '其他插件', 'Інші плагіни'],
  noPlugin: [
    'The plugin for this type is not installed',
    'Das Plugin für diesen Typ ist nicht installiert',
    '未安装此类型的插件',
    'Плагін для цього типу не встановлено',
  ],

  enable: ['Enable', 'Aktivieren', '启用', 'Увімкнути'],
  disable: ['Disable', 'Deaktivieren', '禁用', 'Вимкнути'],
  drain: ['Drain…', 'Räumen…', '迁空…', 'Звільнити…'],
  group: ['Grow or shrink', 'Vergrößern oder verkleinern', '扩展或缩减', 'Збільшити або зменшити'],
  checkNow: ['Check now', 'Jetzt prüfen', '立即检查', 'Перевірити зараз'],
  checking: ['Checking {id}…', '{id} wird geprüft…', '正在检查 {id}…', 'Триває перевірка {id}…'],
  checkedAt: [
    '{id} was checked at {time}.',
    '{id} wurde um {time} geprüft.',
    '已于 {time} 检查 {id}。',
    '{id} перевірено о {time}.',
  ],
});

export const states = catalogue({
  active: ['Active', 'Aktiv', '活动', 'Активне'],
  degraded: ['Degraded', 'Beeinträchtigt', '已降级', 'З обмеженнями'],
  unresponsive: ['Does not answer', 'Antwortet nicht', '无响应', 'Не відповідає'],
  broken: ['Not usable', 'Nicht nutzbar', '无法使用', 'Непридатне'],
  unavailable: ['Not available', 'Nicht verfügbar', '不可用', 'Недоступне'],
  disabled: ['Disabled', 'Deaktiviert', '已禁用', 'Вимкнено'],
  unsupported: ['Not served', 'Nicht bedient', '未接管', 'Не обслуговується'],
  foreign: ['Served by Proxmox VE', 'Von Proxmox VE bedient', '由 Proxmox VE 管理', 'Обслуговує Proxmox VE'],
  inactive: ['Inactive', 'Inaktiv', '未激活', 'Неактивне'],
  unknown: ['Not checked yet', 'Noch nicht geprüft', '尚未检查', 'Ще не перевірено'],
  fenced: ['Fenced', 'Ausgesperrt', '已屏蔽', 'Заблоковано'],
  fencedWhy: [
    'The storage refuses this node',
    'Der Speicher weist diesen Knoten ab',
    '存储拒绝此节点',
    'Сховище відмовляє цьому вузлу',
  ],
  nodeAway: ['Node does not answer', 'Knoten antwortet nicht', '节点无响应', 'Вузол не відповідає'],
  differs: ['Sees different data', 'Sieht andere Daten', '看到的数据不同', 'Бачить інші дані'],
});

export const contents = catalogue({
  images: ['Disk images', 'Disk-Images', '磁盘映像', 'Образи дисків'],
  rootdir: ['Containers', 'Container', '容器', 'Контейнери'],
  iso: ['ISO images', 'ISO-Abbilder', 'ISO 镜像', 'ISO-образи'],
  vztmpl: ['Templates', 'Vorlagen', '模板', 'Шаблони'],
  backup: ['Backups', 'Backups', '备份', 'Резервні копії'],
  snippets: ['Snippets', 'Snippets', '片段', 'Фрагменти'],
  import: ['Imports', 'Importe', '导入', 'Імпорт'],
  none: ['None', 'Keiner', '无', 'Немає'],
});

const everywhere = (name: string) => [name, name, name, name] as const;

export const types = catalogue({
  dir: ['Directory', 'Verzeichnis', '目录', 'Каталог'],
  nfs: everywhere('NFS'),
  iscsi: everywhere('iSCSI'),
  nvme: everywhere('NVMe/TCP'),
  nvmeof: everywhere('Proxmox VE NVMe-oF'),
  cifs: everywhere('SMB/CIFS'),
  glusterfs: everywhere('GlusterFS'),
  rbd: everywhere('Ceph RBD'),
  cephfs: everywhere('CephFS'),
  lvm: everywhere('LVM'),
  lvmthin: everywhere('LVM-thin'),
  zfspool: ['ZFS pool', 'ZFS-Pool', 'ZFS 存储池', 'Пул ZFS'],
  zfs: everywhere('ZFS over iSCSI'),
  multipath: ['Whole LUNs', 'Ganze LUNs', '整个 LUN', 'Цілі LUN'],
});

export const typeSummaries = catalogue({
  nfs: [
    'An export of a file server',
    'Ein Export eines Dateiservers',
    '文件服务器的导出目录',
    'Експорт файлового сервера',
  ],
  cifs: [
    'A share of a Windows or Samba server',
    'Eine Freigabe eines Windows- oder Samba-Servers',
    'Windows 或 Samba 服务器的共享',
    'Спільний ресурс сервера Windows або Samba',
  ],
  glusterfs: ['A Gluster volume', 'Ein Gluster-Volume', 'Gluster 卷', 'Том Gluster'],
  zfs: ['Volumes of a ZFS server', 'Volumes eines ZFS-Servers', 'ZFS 服务器的卷', 'Томи сервера ZFS'],
  zfspool: [
    'A dataset of a local pool',
    'Ein Dataset eines lokalen Pools',
    '本地存储池的数据集',
    'Набір даних локального пулу',
  ],
  rbd: ['Disk images in a pool', 'Disk-Images in einem Pool', '存储池中的磁盘映像', 'Образи дисків у пулі'],
  cephfs: [
    'Backups, ISO images and templates',
    'Backups, ISO-Abbilder und Vorlagen',
    '备份、ISO 镜像和模板',
    'Резервні копії, ISO-образи та шаблони',
  ],
  dir: [
    'A path on a local file system',
    'Ein Pfad in einem lokalen Dateisystem',
    '本地文件系统中的路径',
    'Шлях у локальній файловій системі',
  ],
  lvm: [
    'An existing volume group, or a new one on an empty LUN',
    'Eine vorhandene Volume-Gruppe oder eine neue auf einer leeren LUN',
    '现有卷组，或在空 LUN 上新建',
    'Наявна група томів або нова на порожньому LUN',
  ],
  multipath: [
    'Each LUN is one disk of a guest',
    'Jede LUN ist eine Disk eines Gasts',
    '每个 LUN 作为客户机的一块磁盘',
    'Кожен LUN є окремим диском машини',
  ],
  lvmthin: [
    'Thin volumes with snapshots',
    'Thin Volumes mit Snapshots',
    '支持快照的精简卷',
    'Тонкі томи зі знімками',
  ],
  iscsi: [
    'Log in to an array, and share one of its LUNs',
    'An einem Array anmelden und eine seiner LUNs gemeinsam nutzen',
    '登录阵列并共享其中一个 LUN',
    'Увійти до масиву й спільно використати його LUN',
  ],
});
