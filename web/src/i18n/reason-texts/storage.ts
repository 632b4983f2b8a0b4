import type { ReasonTexts } from '../reasons';

/** Storages, their definitions and volumes. */
export const storage: ReasonTexts = {
  ON_STORAGE: [
    "Speicher '{storage}': {reason}",
    "存储 '{storage}'：{reason}",
    "сховище '{storage}': {reason}",
  ],
  ON_FILE_STORAGE: [
    '{type}-Speicher "{storage}": {reason}',
    '{type} 存储 "{storage}"：{reason}',
    'сховище {type} "{storage}": {reason}',
  ],
  STATE_INACTIVE: ['inaktiv: {reason}', '未激活：{reason}', 'неактивне: {reason}'],
  STATE_UNRESPONSIVE: ['antwortet nicht: {reason}', '无响应：{reason}', 'не відповідає: {reason}'],
  STORAGE_EXISTS: [
    "Speicher '{storage}' gibt es schon: andere ID wählen oder mit `pvesm set {storage}` ändern",
    "存储 '{storage}' 已存在：请换一个 ID，或用 `pvesm set {storage}` 修改",
    "сховище '{storage}' вже існує: виберіть інший ID або змініть його через `pvesm set {storage}`",
  ],
  STORAGE_NOT_FOUND: [
    "Speicher '{storage}' existiert nicht",
    "存储 '{storage}' 不存在",
    "сховища '{storage}' не існує",
  ],
  STORAGE_DISABLED: [
    "Speicher '{storage}' ist deaktiviert",
    "存储 '{storage}' 已禁用",
    "сховище '{storage}' вимкнено",
  ],
  STORAGE_BROKEN: [
    "Speicher '{storage}' ist nicht nutzbar: {reason}",
    "存储 '{storage}' 无法使用：{reason}",
    "сховище '{storage}' непридатне: {reason}",
  ],
  STORAGE_NOT_ON_NODE: [
    "Speicher '{storage}' ist auf Knoten '{node}' nicht verfügbar",
    "存储 '{storage}' 在节点 '{node}' 上不可用",
    "сховище '{storage}' недоступне на вузлі '{node}'",
  ],
  STORAGE_UNRESPONSIVE: [
    "Speicher '{storage}' antwortet seit {seconds} s nicht: {reason}",
    "存储 '{storage}' 已 {seconds} 秒无响应：{reason}",
    "сховище '{storage}' не відповідає вже {seconds} с: {reason}",
  ],
  STORAGE_IS_BASE: [
    "Speicher '{storage}' ist die Basis von '{other}': zuerst diesen entfernen",
    "存储 '{storage}' 是 '{other}' 的基础存储：请先移除后者",
    "сховище '{storage}' є основою для '{other}': спершу вилучіть останнє",
  ],
  STORAGE_CHANGED: [
    "Speicher '{storage}' wurde inzwischen geändert: neu laden",
    "存储 '{storage}' 已被更改：请重新读取",
    "сховище '{storage}' тим часом змінено: прочитайте його знову",
  ],
  STORAGE_CHANGED_BY: [
    "Speicher '{storage}' wurde inzwischen von {user} geändert: neu laden",
    "存储 '{storage}' 已被 {user} 更改：请重新读取",
    "сховище '{storage}' тим часом змінив {user}: прочитайте його знову",
  ],
  STORAGE_UNREACHABLE: [
    "Knoten '{node}' erreicht ihn nicht: {reason}",
    "节点 '{node}' 无法访问：{reason}",
    "вузол '{node}' не має до нього доступу: {reason}",
  ],
  STORAGE_DIFFERS: [
    "er erreicht andere Daten als Knoten '{node}'",
    "访问到的数据与节点 '{node}' 不同",
    "він бачить інші дані, ніж вузол '{node}'",
  ],
  CONFIG_CHANGED: [
    'die Konfiguration wurde inzwischen geändert: erneut versuchen',
    '配置已被更改，请重试',
    'конфігурацію тим часом змінено: спробуйте ще раз',
  ],
  NO_PLUGIN: [
    "für den Typ '{type}' ist kein Plugin installiert",
    "未安装 '{type}' 类型的插件",
    "плагін для типу '{type}' не встановлено",
  ],
  NO_PLUGIN_HERE: [
    "auf diesem Knoten fehlt das Plugin für den Typ '{type}'",
    "此节点未安装 '{type}' 类型的插件",
    "на цьому вузлі немає плагіна для типу '{type}'",
  ],
  NO_PLUGIN_ON_NODE: [
    "auf Knoten '{node}' fehlt das Plugin für den Typ '{type}'",
    "节点 '{node}' 未安装 '{type}' 类型的插件",
    "на вузлі '{node}' немає плагіна для типу '{type}'",
  ],
  SERVED_BY_PVE: ['wird von Proxmox VE bedient', '由 Proxmox VE 管理', 'обслуговується Proxmox VE'],
  STORAGE_OF_PVE: [
    "Speicher '{storage}' wird von Proxmox VE bedient: für den Typ '{type}' dessen Werkzeuge verwenden",
    "存储 '{storage}' 由 Proxmox VE 管理：'{type}' 类型请使用其自带的工具",
    "сховище '{storage}' обслуговує Proxmox VE: для типу '{type}' користуйтеся його засобами",
  ],
  WORKER_TIMEOUT: [
    'seit {seconds} s keine Antwort',
    '已 {seconds} 秒无响应',
    'немає відповіді протягом {seconds} с',
  ],
  WORKERS_ABANDONED: [
    '{count} Worker-Prozesse hängen im Kernel und wurden aufgegeben',
    '{count} 个工作进程卡在内核中，已被放弃',
    'покинуто робочих процесів, що зависли в ядрі: {count}',
  ],
  DIRECTORY_UNUSABLE: [
    'Verzeichnis {path} ist nicht nutzbar: {reason}',
    '无法使用目录 {path}：{reason}',
    'не вдається використати каталог {path}: {reason}',
  ],
  DIRECTORY_NOT_CREATED: [
    'Verzeichnis {path} lässt sich nicht anlegen: {reason}',
    '无法创建目录 {path}：{reason}',
    'не вдається створити каталог {path}: {reason}',
  ],
  NOT_A_DIRECTORY: ['{path} ist kein Verzeichnis', '{path} 不是目录', '{path} не є каталогом'],
  NOT_A_MOUNT_POINT: [
    '{path} ist kein Einhängepunkt; einhängen oder is_mountpoint auf no setzen',
    '{path} 不是挂载点；请挂载，或将 is_mountpoint 设为 no',
    '{path} не є точкою монтування; змонтуйте або задайте is_mountpoint no',
  ],
  NOT_MOUNTED: [
    "nicht auf '{path}' eingehängt: Speicher aktivieren",
    "未挂载到 '{path}'：请激活存储",
    "не змонтовано в '{path}': активуйте сховище",
  ],
  NOT_WRITABLE: [
    'dort lässt sich keine Datei schreiben: {reason}',
    '无法在该处写入文件：{reason}',
    'не вдається записати туди файл: {reason}',
  ],
  MOUNT_FAILED: [
    "'{value}' lässt sich nicht auf '{path}' einhängen: {reason}",
    "无法将 '{value}' 挂载到 '{path}'：{reason}",
    "не вдається змонтувати '{value}' у '{path}': {reason}",
  ],
  ON_ROOT_FILE_SYSTEM: [
    '{path} liegt im Root-Dateisystem, das Volumes füllen können',
    '{path} 位于根文件系统，卷可能将其占满',
    '{path} лежить у кореневій файловій системі, яку томи можуть заповнити',
  ],
  ERRNO_ACCESS: ['Keine Berechtigung', '权限不够', 'Відмовлено в доступі'],
  ERRNO_IO: ['Eingabe-/Ausgabefehler', '输入/输出错误', 'Помилка вводу/виводу'],
  ERRNO_NOT_FOUND: [
    'Datei oder Verzeichnis nicht gefunden',
    '没有那个文件或目录',
    'Немає такого файлу або каталогу',
  ],
  ERRNO_NO_SPACE: ['Kein Platz mehr auf dem Gerät', '设备上没有空间', 'На пристрої немає місця'],
  ERRNO_READ_ONLY: ['Das Dateisystem ist nur lesbar', '只读文件系统', 'Файлова система лише для читання'],
  VOLUME_NOT_FOUND: [
    '{type}-Speicher "{storage}" hat kein Volume "{value}"',
    '{type} 存储 "{storage}" 中没有卷 "{value}"',
    'у сховищі {type} "{storage}" немає тому "{value}"',
  ],
  VOLUME_HELD: [
    "Volume '{volume}' ist seit {text} auf Knoten '{node}' aktiv: zum Ändern den Befehl dort ausführen; sonst dort deaktivieren oder mit `pvesm migrate` migrieren; ist der Knoten ausgefallen, ihn aussperren und `pvesm activate --force` verwenden",
    "卷 '{volume}' 自 {text} 起在节点 '{node}' 上活动：如需更改，请在该节点运行该命令；否则请在该节点停用，或用 `pvesm migrate` 迁移；若该节点已宕机，请将其屏蔽并使用 `pvesm activate --force`",
    "том '{volume}' активний на вузлі '{node}' від {text}: щоб змінити його, виконайте команду там; інакше деактивуйте його там або перенесіть через `pvesm migrate`; якщо вузол відмовив, заблокуйте його й виконайте `pvesm activate --force`",
  ],
  VOLUME_IN_USE: [
    "Volume '{volume}' wird von Gast {value} ({text}) auf Knoten {node} benutzt: den Gast stoppen oder das Volume abhängen",
    "卷 '{volume}' 正被节点 {node} 上的客户机 {value}（{text}）使用：请停止该客户机或分离该卷",
    "том '{volume}' використовує гість {value} ({text}) на вузлі {node}: зупиніть гостя або від'єднайте том",
  ],
  VOLUME_HAS_CLONE: [
    'Volume "{volume}" ist die Vorlage des verknüpften Klons "{clone}"; zuerst den Klon entfernen oder kopieren',
    '卷 "{volume}" 是链接克隆 "{clone}" 的模板；请先移除或复制该克隆',
    'том "{volume}" є шаблоном пов’язаного клона "{clone}"; спершу вилучіть або скопіюйте клон',
  ],
  BACKUP_PROTECTED: [
    'Backup "{volume}" ist geschützt; zuerst den Schutz aufheben',
    '备份 "{volume}" 受保护；请先取消保护',
    'резервну копію "{volume}" захищено; спершу зніміть захист',
  ],
  STORAGE_FULL: ['er ist zu {percent} % voll', '已用 {percent}%', 'заповнено на {percent} %'],
  DEAD_HOLDER: [
    'Knoten {node} fehlt und hält Volumes: {count}',
    '节点 {node} 不在线，仍持有 {count} 个卷',
    'вузол {node} недоступний і утримує томів: {count}',
  ],
  HEALTH_CHECK_FAILED: [
    'eine Zustandsprüfung ist fehlgeschlagen',
    '健康检查未通过',
    'перевірка стану не вдалася',
  ],
};
