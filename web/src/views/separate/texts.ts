import { catalogue } from '../../i18n';

export const stageTitle = catalogue({
  plan: ['Plan', 'Plan', '计划', 'План'],
  prepare: ['Storage of its own', 'Eigener Speicher', '专用存储', 'Власне сховище'],
  move: ['Move disks', 'Disks verschieben', '移动磁盘', 'Перемістити диски'],
  detach: [
    'Detach shared storages',
    'Gemeinsame Speicher abtrennen',
    '断开共享存储',
    'Від’єднати спільні сховища',
  ],
  verify: ['Verify', 'Prüfen', '验证', 'Перевірити'],
  isolate: ['Isolate', 'Isolieren', '隔离', 'Ізолювати'],
  release: ['Release the LUNs', 'LUNs freigeben', '释放 LUN', 'Звільнити LUN'],
});

export const commandLabel = catalogue({
  ...stageTitle.texts,
  prepare: ['Prepare storage', 'Speicher vorbereiten', '准备存储', 'Підготувати сховище'],
  abort: ['Take all back', 'Alles rückgängig machen', '全部撤销', 'Скасувати всі зміни'],
});

export const stageState = catalogue({
  ok: ['Done', 'Erledigt', '已完成', 'Готово'],
  running: ['Running', 'Läuft', '运行中', 'Виконується'],
  failed: ['Failed', 'Fehlgeschlagen', '失败', 'Не вдалося'],
  interrupted: ['Interrupted', 'Unterbrochen', '已中断', 'Перервано'],
  pending: ['Pending', 'Ausstehend', '待执行', 'Очікує'],
  warning: ['Needs your action', 'Erfordert Ihr Eingreifen', '需要手动操作', 'Потребує вашої дії'],
});

export const stageHelp = catalogue({
  plan: [
    'Guests: {guests}. Volumes to move: {all}, {size}.',
    'Gäste: {guests}. Zu verschiebende Volumes: {all}, {size}.',
    '客户机：{guests}。待移动的卷：{all} 个，{size}。',
    'Гостьових машин: {guests}. Томів для переміщення: {all}, {size}.',
  ],
  prepare: [
    'Only {node} may reach {storage}.',
    'Nur {node} darf {storage} erreichen.',
    '只有 {node} 可以访问 {storage}。',
    'Лише {node} може мати доступ до {storage}.',
  ],
  move: [
    'The disks move to {storage} while the guests run. The old ones are kept until the end.',
    'Die Disks werden im laufenden Betrieb nach {storage} verschoben. Die alten bleiben bis zum Schluss erhalten.',
    '磁盘在客户机运行期间移动到 {storage}。旧磁盘保留到最后。',
    'Диски переміщуються до {storage} без зупинки машин. Старі зберігаються до кінця.',
  ],
  detach: [
    '{node} stops using the storages of the cluster.',
    '{node} nutzt die Speicher des Clusters nicht mehr.',
    '{node} 停止使用集群的存储。',
    '{node} припиняє використовувати сховища кластера.',
  ],
  verify: [
    "Each side tries to reach the other's storages, and must be refused.",
    'Jede Seite versucht, die Speicher der anderen zu erreichen, und muss abgewiesen werden.',
    '双方各自尝试访问对方的存储，且必须被拒绝。',
    'Кожна сторона пробує звернутися до сховищ іншої й має отримати відмову.',
  ],
  isolate: [
    '{node} leaves the cluster. This cannot be undone.',
    '{node} verlässt den Cluster. Das lässt sich nicht rückgängig machen.',
    '{node} 离开集群。此操作无法撤销。',
    '{node} виходить із кластера. Це неможливо скасувати.',
  ],
});

export const t = catalogue({
  separate: ['Separate', 'Herauslösen', '分离', 'Відокремити'],
  title: [
    'Separate {node} from the cluster',
    '{node} aus dem Cluster herauslösen',
    '将 {node} 从集群分离',
    'Відокремити {node} від кластера',
  ],
  about: [
    'Its guests keep running, on a storage that only {node} has.',
    'Seine Gäste laufen weiter, auf einem Speicher, den nur {node} hat.',
    '其客户机将在 {node} 独有的存储上继续运行。',
    'Його гостьові машини працюють далі на сховищі, яке має лише {node}.',
  ],
  needsRoot: [
    'Only root@pam may separate a node',
    'Nur root@pam darf einen Knoten herauslösen',
    '只有 root@pam 可以分离节点',
    'Відокремити вузол може лише root@pam',
  ],
  onlyNode: ['This is the only node', 'Dies ist der einzige Knoten', '这是唯一的节点', 'Це єдиний вузол'],
  unfinished: [
    'The separation of {node} is not finished',
    'Das Herauslösen von {node} ist nicht abgeschlossen',
    '{node} 的分离尚未完成',
    'Відокремлення {node} не завершено',
  ],

  existing: ['Existing storage', 'Vorhandener Speicher', '现有存储', 'Наявне сховище'],
  newLun: [
    'New: LVM on an empty LUN',
    'Neu: LVM auf einer leeren LUN',
    '新建：空 LUN 上的 LVM',
    'Нове: LVM на порожньому LUN',
  ],
  newOfType: ['New: {type}', 'Neu: {type}', '新建：{type}', 'Нове: {type}'],
  targetHelp: [
    'A local storage, or an export, pool or LUN that only {node} can reach.',
    'Ein lokaler Speicher oder ein Export, Pool oder eine LUN, die nur {node} erreicht.',
    '本地存储，或只有 {node} 能访问的导出目录、存储池或 LUN。',
    'Локальне сховище або експорт, пул чи LUN, доступні лише для {node}.',
  ],
  incomplete: [
    'Choose or describe the storage',
    'Speicher wählen oder beschreiben',
    '请选择或填写存储',
    'Виберіть або опишіть сховище',
  ],
  planning: ['Making the plan', 'Plan wird erstellt', '正在制定计划', 'Складання плану'],
  planHelp: [
    'The plan is a dry run: it changes nothing.',
    'Der Plan ist ein Probelauf: Er ändert nichts.',
    '计划仅为试运行，不会做任何更改。',
    'План — це пробний запуск: він нічого не змінює.',
  ],
  blocked: [
    'Resolve the problems in the plan first',
    'Zuerst die Probleme im Plan beheben',
    '请先解决计划中的问题',
    'Спершу усуньте проблеми з плану',
  ],
  noBlockers: [
    'Nothing blocks the separation',
    'Nichts verhindert das Herauslösen',
    '没有阻碍分离的问题',
    'Ніщо не заважає відокремленню',
  ],
  guests: ['Guests', 'Gäste', '客户机', 'Гостьові машини'],
  toMove: ['Volumes to move', 'Zu verschiebende Volumes', '待移动的卷', 'Томи для переміщення'],
  amount: [
    '{n} ({size}, about {time})',
    '{n} ({size}, etwa {time})',
    '{n} 个（{size}，约 {time}）',
    '{n} ({size}, близько {time})',
  ],
  toLeave: ['Storages to detach', 'Abzutrennende Speicher', '待断开的存储', 'Сховища для від’єднання'],
  votesAfter: ['Votes afterwards', 'Stimmen danach', '分离后的票数', 'Голоси після цього'],
  votes: [
    '{after}; quorum needs {quorum}',
    '{after}; das Quorum braucht {quorum}',
    '{after}；法定票数为 {quorum}',
    '{after}; для кворуму потрібно {quorum}',
  ],
  reversible: [
    'You can take the separation back until you isolate the node.',
    'Bis zum Isolieren lässt sich das Herauslösen rückgängig machen.',
    '在隔离节点之前，可以撤销分离。',
    'Відокремлення можна скасувати, доки вузол не ізольовано.',
  ],

  steps: ['Steps', 'Schritte', '步骤', 'Кроки'],
  exclusive: [
    '{storage}: no node but {node} reaches it.',
    '{storage}: Kein Knoten außer {node} erreicht ihn.',
    '{storage}：除 {node} 外没有节点能访问。',
    '{storage}: доступ має лише {node}.',
  ],
  moved: [
    '{n} of {all} moved to {storage}.',
    '{n} von {all} nach {storage} verschoben.',
    '已将 {n}/{all} 个移动到 {storage}。',
    'До {storage} переміщено {n} з {all}.',
  ],
  proven: [
    "Neither side can write to the other's storages. Disabled storages and types without a plugin were not tried.",
    'Keine Seite kann auf die Speicher der anderen schreiben. Deaktivierte Speicher und Typen ohne Plugin wurden nicht geprüft.',
    '双方都无法写入对方的存储。未测试已禁用的存储和没有插件的类型。',
    'Жодна сторона не може писати до сховищ іншої. Вимкнені сховища й типи без плагіна не перевірялися.',
  ],
  next: ['Next: {command}', 'Als Nächstes: {command}', '下一步：{command}', 'Далі: {command}'],
  reenter: [
    'To enter options or keys again, take all back.',
    'Um Optionen oder Schlüssel neu einzugeben, nehmen Sie alles zurück.',
    '要重新输入选项或密钥，请全部撤回。',
    'Щоб знову ввести параметри чи ключі, скасуйте все.',
  ],
  tryAgain: ['Try again', 'Erneut versuchen', '重试', 'Спробувати ще раз'],
  repeat: [
    'Repeat an earlier step',
    'Früheren Schritt wiederholen',
    '重复之前的步骤',
    'Повторити попередній крок',
  ],
  busy: ['A step is running', 'Ein Schritt läuft', '有步骤正在运行', 'Виконується крок'],
  journal: ['Journal ({n})', 'Journal ({n})', '日志（{n}）', 'Журнал ({n})'],

  proof: ['Proof', 'Nachweis', '验证结果', 'Підтвердження'],
  fromNode: ['Tried from {node}', 'Von {node} aus versucht', '从 {node} 尝试', 'Спроба з {node}'],
  fromCluster: ['Tried from the cluster', 'Vom Cluster aus versucht', '从集群尝试', 'Спроба з кластера'],
  works: ['works', 'funktioniert', '正常', 'працює'],
  noAccess: ['does not work', 'funktioniert nicht', '不可用', 'не працює'],
  refused: ['refused', 'abgewiesen', '被拒绝', 'відмовлено'],
  notRefused: ['not refused', 'nicht abgewiesen', '未被拒绝', 'не відмовлено'],
  notTried: ['not tried', 'nicht versucht', '未尝试', 'не перевірено'],

  isolateNode: ['Isolate {node}', '{node} isolieren', '隔离 {node}', 'Ізолювати {node}'],
  notProven: [
    'All earlier steps must succeed first',
    'Zuerst müssen alle früheren Schritte gelingen',
    '之前的所有步骤必须先成功',
    'Спершу мають успішно завершитися всі попередні кроки',
  ],
  useOtherNode: [
    'Open this page on a node other than {node}',
    'Diese Seite auf einem anderen Knoten als {node} öffnen',
    '请在 {node} 以外的节点上打开此页面',
    'Відкрийте цю сторінку на іншому вузлі, ніж {node}',
  ],
  tooLate: [
    '{node} was already told to leave',
    '{node} wurde schon zum Verlassen aufgefordert',
    '已通知 {node} 离开',
    '{node} уже отримав команду вийти',
  ],
  isolateWarning: [
    '{node} leaves the cluster for good, with its guests. The cluster deletes their old volumes and replaces its keys, so everybody has to log in again.',
    '{node} verlässt den Cluster endgültig, mit seinen Gästen. Der Cluster löscht deren alte Volumes und ersetzt seine Schlüssel; alle müssen sich neu anmelden.',
    '{node} 将连同其客户机永久离开集群。集群会删除它们的旧卷并更换密钥，所有人都需要重新登录。',
    '{node} назавжди виходить із кластера разом із гостьовими машинами. Кластер видалить їхні старі томи й замінить ключі, тож усім доведеться увійти знову.',
  ],
  abortWarning: [
    '{node} gets the shared storages back, and moved disks are copied back. First restore any access that you revoked by hand. If the node was removed meanwhile, only the journal is deleted.',
    '{node} erhält die gemeinsamen Speicher zurück, und verschobene Disks werden zurückkopiert. Stellen Sie zuerst von Hand entzogene Zugriffe wieder her. Wurde der Knoten inzwischen entfernt, wird nur das Journal gelöscht.',
    '{node} 将重新获得共享存储，已移动的磁盘会被复制回去。请先恢复您手动撤销的访问权限。如果该节点已被移除，则只删除日志。',
    '{node} знову отримає спільні сховища, а переміщені диски буде скопійовано назад. Спершу відновіть доступ, який ви відкликали вручну. Якщо вузол уже вилучено, буде видалено лише журнал.',
  ],
  done: [
    '{node} has left the cluster',
    '{node} hat den Cluster verlassen',
    '{node} 已离开集群',
    '{node} вийшов із кластера',
  ],
  afterwards: [
    "Check this page on both sides. Unmap the cluster's LUNs from {node}, and change the passwords, API tokens and Ceph keys that it should no longer know.",
    'Prüfen Sie diese Seite auf beiden Systemen. Entziehen Sie {node} die LUNs des Clusters, und ändern Sie Passwörter, API-Token und Ceph-Schlüssel, die er nicht mehr kennen soll.',
    '请在双方查看此页面。取消集群 LUN 到 {node} 的映射，并更改它不应再知道的密码、API 令牌和 Ceph 密钥。',
    'Перевірте цю сторінку з обох сторін. Від’єднайте LUN кластера від {node} і змініть паролі, токени API та ключі Ceph, яких він більше не повинен знати.',
  ],
  releaseHelp: [
    'The LUNs of {storages} are still reserved against {node}. Unmap them from {node} on the array, and then release them.',
    'Die LUNs von {storages} sind noch gegen {node} reserviert. Entziehen Sie sie {node} am Array, und geben Sie sie dann frei.',
    '{storages} 的 LUN 仍对 {node} 保留。请先在阵列上取消它们到 {node} 的映射，然后释放。',
    'LUN сховищ {storages} ще зарезервовано проти {node}. Від’єднайте їх від {node} на масиві, а потім звільніть.',
  ],
  releaseWarning: [
    'Make sure that {node} no longer sees these LUNs: the cluster can’t check that any more. Afterwards, nothing else keeps {node} from writing to them.',
    'Stellen Sie sicher, dass {node} diese LUNs nicht mehr sieht: Der Cluster kann das nicht mehr prüfen. Danach hindert {node} nichts anderes mehr daran, auf sie zu schreiben.',
    '请确认 {node} 已看不到这些 LUN：集群无法再检查这一点。释放之后，将没有其他措施阻止 {node} 写入它们。',
    'Переконайтеся, що {node} більше не бачить цих LUN: кластер уже не може цього перевірити. Після цього ніщо інше не завадить {node} писати на них.',
  ],
});
