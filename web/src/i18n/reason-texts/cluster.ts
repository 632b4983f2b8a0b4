import type { ReasonTexts } from '../reasons';

/** Nodes, the cluster and tasks. */
export const cluster: ReasonTexts = {
  ON_NODE: ['Knoten {node}: {reason}', '节点 {node}：{reason}', 'вузол {node}: {reason}'],
  TASK_STOPPED: ['abgebrochen', '已中断', 'перервано'],
  TASK_INTERRUPTED: [
    'unterbrochen: storaged wurde während der Aufgabe beendet',
    '已中断：任务运行期间 storaged 被停止',
    'перервано: storaged зупинено під час завдання',
  ],
  NODE_OFFLINE: ["Knoten '{node}' ist offline", "节点 '{node}' 已离线", "вузол '{node}' не в мережі"],
  NODE_LATE: [
    "Knoten '{node}' hat noch nicht geantwortet",
    "节点 '{node}' 尚未响应",
    "вузол '{node}' ще не відповів",
  ],
  NODE_NOT_MEMBER: [
    "Knoten '{node}' gehört nicht zum Cluster",
    "节点 '{node}' 不是集群成员",
    "вузол '{node}' не входить до кластера",
  ],
  NODE_NOT_CONNECTED: [
    "keine Verbindung zu Knoten '{node}': er ist offline",
    "无法连接节点 '{node}'：已离线",
    "немає з’єднання з вузлом '{node}': він не в мережі",
  ],
  NODE_SILENT: [
    "Knoten '{node}' antwortet nicht: prüfen, ob storaged dort läuft und Port {port} erreichbar ist",
    "节点 '{node}' 无响应：请检查 storaged 是否运行、端口 {port} 是否可达",
    "вузол '{node}' не відповідає: перевірте, чи працює там storaged і чи доступний порт {port}",
  ],
  NODE_TOO_OLD: [
    "auf Knoten '{node}' läuft storaged {version}, zu alt für diesen Cluster: auf {previous} oder neuer aktualisieren",
    "节点 '{node}' 运行的 storaged {version} 对此集群而言过旧：请升级到 {previous} 或更高版本",
    "на вузлі '{node}' працює storaged {version}, застарий для цього кластера: оновіть до {previous} або новішого",
  ],
  NO_QUORUM: [
    "kein Quorum: Knoten '{node}' erreicht {count} von {total} Knoten, sich selbst mitgezählt; nichts wurde geändert, mit der Mehrheit geht es wieder. Sind die fehlenden Knoten aus, `pvecm expected {votes}` ausführen",
    "未达法定票数：节点 '{node}' 可达 {count}/{total} 个节点（含自身）；未作更改，多数节点恢复后即可继续。若缺失的节点已关机，请运行 `pvecm expected {votes}`",
    "немає кворуму: вузол '{node}' бачить {count} з {total} вузлів разом із собою; нічого не змінено, робота відновиться з поверненням більшості. Якщо відсутні вузли вимкнено, виконайте `pvecm expected {votes}`",
  ],
  NO_COROSYNC: [
    "kein Quorum: Corosync antwortet auf Knoten '{node}' nicht; nichts wurde geändert, siehe systemctl status corosync",
    "未达法定票数：节点 '{node}' 上的 Corosync 无响应；未作更改，参见 systemctl status corosync",
    "немає кворуму: Corosync на вузлі '{node}' не відповідає; нічого не змінено, див. systemctl status corosync",
  ],
  KEYS_NOT_RENEWED: [
    'ein Knoten hat den Cluster verlassen, und noch sind nicht alle Schlüssel ersetzt',
    '有节点已离开集群，但尚未更换所有密钥',
    'вузол залишив кластер, і ще не всі ключі замінено',
  ],
  NO_CERTIFICATE: [
    'dieser Knoten hat kein Zertifikat und kann nicht mit anderen Knoten sprechen',
    '此节点没有证书，无法与其他节点通信',
    'цей вузол не має сертифіката й не може обмінюватися запитами з іншими',
  ],
  CERTIFICATE_ENDS: [
    'das Zertifikat dieses Knotens läuft in {days} Tagen ab und hätte erneuert werden sollen',
    '此节点的证书将在 {days} 天后过期，本应已续期',
    'сертифікат цього вузла спливає через {days} дн. і вже мав бути поновлений',
  ],
  CLOCK_BEHIND: [
    "seine Uhr geht gegenüber '{node}' {seconds} s nach (± {error} s)",
    "其时钟比 '{node}' 慢 {seconds} 秒（± {error} 秒）",
    "його годинник відстає від '{node}' на {seconds} с (± {error} с)",
  ],
  CLOCK_AHEAD: [
    "seine Uhr geht gegenüber '{node}' {seconds} s vor (± {error} s)",
    "其时钟比 '{node}' 快 {seconds} 秒（± {error} 秒）",
    "його годинник випереджає '{node}' на {seconds} с (± {error} с)",
  ],
  CONFLICT: [
    'Dateien, die dieser Knoten während der Trennung geändert hat, liegen jetzt in {path}',
    '此节点断开期间更改的文件已另存到 {path}',
    'файли, які цей вузол змінив без зв’язку з кластером, відкладено в {path}',
  ],
  LOCK_STALE: [
    "die Sperre '{name}' wurde zuletzt vor {seconds} s erneuert: ihr Besitzer ist weg",
    "锁 '{name}' 上次续期在 {seconds} 秒前：持有者已不存在",
    "блокування '{name}' востаннє поновлено {seconds} с тому: його власник зник",
  ],
  TEST_CLUSTER: [
    '{path} kennzeichnet diesen Knoten als Teil eines Testclusters, dessen Sperren ablaufen können, während sie gehalten werden',
    '{path} 将此节点标记为测试集群的一部分，其锁可能在持有期间过期',
    '{path} позначає цей вузол як частину тестового кластера, блокування якого можуть спливати, поки їх утримують',
  ],
  LEASE_OF_STRANGER: [
    "'{volume}' wird von Knoten '{node}' gehalten, der nicht zum Cluster gehört",
    "'{volume}' 被非集群成员节点 '{node}' 持有",
    "'{volume}' утримує вузол '{node}', який не входить до кластера",
  ],
  MIGRATION_EXPIRED: [
    "die Migration von '{volume}' von '{source}' nach '{target}' ist abgelaufen und wurde weder abgeschlossen noch abgebrochen",
    "'{volume}' 从 '{source}' 到 '{target}' 的迁移已过期，既未提交也未中止",
    "міграцію '{volume}' з '{source}' на '{target}' прострочено: її не завершено й не скасовано",
  ],
};
