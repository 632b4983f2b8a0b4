import { catalogue } from '../../i18n';
import { word } from '../../i18n/words';

export const t = catalogue({
  title: ['Add storage: {type}', 'Speicher hinzufügen: {type}', '添加存储：{type}', 'Додати сховище: {type}'],
  add: ['Add storage', 'Speicher hinzufügen', '添加存储', 'Додати сховище'],
  moreOptions: ['More options…', 'Weitere Optionen…', '更多选项…', 'Більше параметрів…'],
  fewerOptions: ['Fewer options', 'Weniger Optionen', '收起选项', 'Менше параметрів'],
  default: ['Default', 'Standard', '默认', 'Типово'],
  keepSecret: [
    'Leave it empty to keep the current one.',
    'Leer lassen, um den bisherigen Wert zu behalten.',
    '留空则保持不变。',
    'Залиште порожнім, щоб не змінювати.',
  ],

  scanning: ['Scanning…', 'Suche läuft…', '正在扫描…', 'Триває пошук…'],
  nothingFound: [
    '{node} found nothing.',
    '{node} hat nichts gefunden.',
    '{node} 未找到任何内容。',
    '{node} нічого не знайшов.',
  ],
  found: [
    '{n} found: type to choose one.',
    '{n} gefunden: zum Auswählen tippen.',
    '找到 {n} 项：输入以选择。',
    'Знайдено {n}: почніть вводити, щоб вибрати.',
  ],
  isFor: ['for {purpose}', 'für {purpose}', '用于 {purpose}', 'для {purpose}'],
  everyone: ['everyone', 'alle', '所有人', 'усіх'],
  free: ['{size} free', '{size} frei', '可用 {size}', 'вільно {size}'],
  createPool: ['Create pool', 'Pool erstellen', '创建存储池', 'Створити пул'],

  checked: [
    'Checked on each node',
    'Auf jedem Knoten geprüft',
    '在每个节点上检查',
    'Перевірка на кожному вузлі',
  ],
  checking: ['Checking…', 'Prüfung läuft…', '正在检查…', 'Триває перевірка…'],
  waiting: ['Waiting for the form', 'Wartet auf das Formular', '等待填写表单', 'Очікує на заповнення форми'],
  canUse: ['{node} can use it', '{node} kann ihn nutzen', '{node} 可以使用', '{node} може його використати'],
  accepts: [
    '{node} accepts the settings',
    '{node} akzeptiert die Einstellungen',
    '{node} 接受这些设置',
    '{node} приймає налаштування',
  ],
  cannotUse: [
    '{node} cannot use it',
    '{node} kann ihn nicht nutzen',
    '{node} 无法使用',
    '{node} не може його використати',
  ],
  'tried-write': [
    'Wrote and removed test data',
    'Testdaten geschrieben und entfernt',
    '已写入并删除测试数据',
    'Тестові дані записано й вилучено',
  ],
  'tried-read': [
    'Read from it; writing was not tried',
    'Gelesen; Schreiben wurde nicht versucht',
    '已读取；未尝试写入',
    'Прочитано; запис не перевірявся',
  ],
  'tried-config': [
    'This plugin cannot try the storage in advance',
    'Dieses Plugin kann den Speicher nicht vorab testen',
    '此插件无法预先测试存储',
    'Цей плагін не вміє перевіряти сховище заздалегідь',
  ],
  checkedLater: [
    'It is checked when it returns',
    'Wird geprüft, sobald er zurück ist',
    '恢复后再检查',
    'Буде перевірено після повернення',
  ],
  leaveOut: ['Leave {node} out', '{node} auslassen', '排除 {node}', 'Виключити {node}'],
  sameData: [
    'The nodes see the same data.',
    'Die Knoten sehen dieselben Daten.',
    '各节点看到的数据相同。',
    'Вузли бачать однакові дані.',
  ],
  markShared: ['Mark it as shared', 'Als gemeinsam markieren', '标记为共享', 'Позначити як спільне'],
  nothingStays: [
    'Nothing stays on the nodes until you add the storage.',
    'Auf den Knoten bleibt nichts zurück, bis Sie den Speicher hinzufügen.',
    '添加存储之前，节点上不会留下任何内容。',
    'Доки ви не додасте сховище, на вузлах нічого не залишиться.',
  ],

  fillIn: ['Fill in {fields}.', 'Es fehlt: {fields}.', '请填写{fields}。', 'Заповніть: {fields}.'],
  correct: ['Correct {fields}.', 'Zu korrigieren: {fields}.', '请更正{fields}。', 'Виправте: {fields}.'],
  refused: [
    'The check failed on {nodes}.',
    'Die Prüfung ist auf {nodes} fehlgeschlagen.',
    '{nodes} 上的检查失败。',
    'Перевірка не вдалася на {nodes}.',
  ],
  notChecked: [
    'No node could check it.',
    'Kein Knoten konnte ihn prüfen.',
    '没有节点能够检查。',
    'Жоден вузол не зміг його перевірити.',
  ],
  ready: ['The check passed.', 'Prüfung bestanden.', '检查已通过。', 'Перевірку пройдено.'],
});

export const labels = catalogue({
  storage: ['ID', 'ID', 'ID', 'ID'],
  content: word.texts.content,
  nodes: word.texts.nodes,
  server: ['Server', 'Server', '服务器', 'Сервер'],
  export: ['Export', 'Export', '导出目录', 'Експорт'],
  path: ['Path', 'Pfad', '路径', 'Шлях'],
  vgname: ['Volume group', 'Volume-Gruppe', '卷组', 'Група томів'],
  thinpool: ['Thin pool', 'Thin-Pool', '精简池', 'Тонкий пул'],
  pool: ['Pool', 'Pool', '存储池', 'Пул'],
  monhost: ['Monitors', 'Monitore', '监视器', 'Монітори'],
  username: ['User', 'Benutzer', '用户', 'Користувач'],
  keyring: ['Key', 'Schlüssel', '密钥', 'Ключ'],
  'fs-name': ['File system', 'Dateisystem', '文件系统', 'Файлова система'],
  subdir: ['Directory', 'Verzeichnis', '目录', 'Каталог'],
  shared: ['Shared', 'Gemeinsam', '共享', 'Спільне'],
  disable: ['Disabled', 'Deaktiviert', '已禁用', 'Вимкнено'],
  options: ['Mount options', 'Mount-Optionen', '挂载选项', 'Параметри монтування'],
  bwlimit: ['Bandwidth limit', 'Bandbreitenlimit', '带宽限制', 'Обмеження швидкості'],
  format: ['Default format', 'Standardformat', '默认格式', 'Типовий формат'],
  'prune-backups': ['Backup retention', 'Backup-Aufbewahrung', '备份保留', 'Зберігання резервних копій'],
});

/** Other properties show the schema's description, in English. */
export const hints = catalogue({
  storage: [
    "Part of each volume's name. It cannot be changed later.",
    'Teil jedes Volume-Namens. Später nicht änderbar.',
    '每个卷名称的一部分，之后无法更改。',
    'Частина назви кожного тому. Пізніше змінити не можна.',
  ],
  server: [
    'Host name or IP address',
    'Hostname oder IP-Adresse',
    '主机名或 IP 地址',
    'Ім’я хоста або IP-адреса',
  ],
  path: [
    'An absolute path, the same on each node',
    'Ein absoluter Pfad, auf jedem Knoten derselbe',
    '绝对路径，各节点相同',
    'Абсолютний шлях, однаковий на кожному вузлі',
  ],
  monhost: [
    "Addresses, separated by commas. Leave it empty for the nodes' own Ceph cluster.",
    'Adressen, durch Kommas getrennt. Leer lassen für den eigenen Ceph-Cluster.',
    '以逗号分隔的地址。使用节点自己的 Ceph 集群时留空。',
    'Адреси через кому. Для власного кластера Ceph залиште порожнім.',
  ],
  keyring: [
    "The user's key, or the content of its keyring file",
    'Der Schlüssel des Benutzers oder der Inhalt seiner Keyring-Datei',
    '用户的密钥或其密钥环文件的内容',
    'Ключ користувача або вміст його файлу ключів',
  ],
  shared: [
    'All nodes see the same data here.',
    'Alle Knoten sehen hier dieselben Daten.',
    '所有节点在此看到相同的数据。',
    'Усі вузли бачать тут однакові дані.',
  ],
});
