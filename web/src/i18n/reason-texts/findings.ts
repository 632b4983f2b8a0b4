import type { ReasonTexts } from '../reasons';

export const findings: ReasonTexts = {
  DO_SET_MONITORS: [
    'als Monitore die Adressen aus `ceph mon dump` eintragen',
    '将监视器设为 `ceph mon dump` 显示的地址',
    'вкажіть як монітори адреси з `ceph mon dump`',
  ],
  DO_CHECK_IMAGE: [
    'die Datei kopieren; dann `qemu-img check` versuchen oder sie aus einem Backup holen',
    '先保留文件副本；再尝试 `qemu-img check`，或从备份恢复',
    'збережіть копію файлу; потім спробуйте `qemu-img check` або відновіть із резервної копії',
  ],
  DO_RESTORE_TEMPLATE: [
    'die Vorlage am alten Ort wiederherstellen',
    '将模板恢复到原位置',
    'відновіть шаблон на старому місці',
  ],
  DO_CHANGE_LINK: [
    'den Link oder seine Rechte ändern, oder die andere Platte dort einhängen',
    '更改链接或其权限，或将另一块磁盘挂载到该处',
    'змініть посилання чи його права або змонтуйте туди інший диск',
  ],
  DO_RENAME_FILE: [
    'die Datei mit mv umbenennen und die Gäste anpassen, die sie nennen',
    '用 mv 重命名该文件，并更正引用它的客户机',
    'перейменуйте файл через mv і виправте машини, що на нього посилаються',
  ],
  DO_LIFT_PROTECTION: [
    'den Schreibschutz im Array aufheben',
    '在阵列上解除写保护',
    'зніміть захист на масиві',
  ],
  DO_START_VG: [
    'mit `pvesm vg start` auf allen Knoten setzen',
    '运行 `pvesm vg start` 在所有节点上设置',
    'виконайте `pvesm vg start`, щоб задати це на всіх вузлах',
  ],
  DO_END_AUTOACTIVATION: [
    '`pvesm repair` schaltet das ab; storaged aktiviert Volumes dort, wo ihre Gäste laufen',
    '`pvesm repair` 可将其关闭；storaged 会在客户机运行处激活卷',
    '`pvesm repair` вимикає це; storaged активує томи там, де працюють їхні машини',
  ],
  DO_FREE_METADATA: [
    'Volumes entfernen; neue Gruppen mit `pvesm vg add` erstellen, das mehr Platz für Metadaten reserviert',
    '移除一些卷；用 `pvesm vg add` 新建卷组可预留更多元数据空间',
    'вилучіть томи; створюйте нові групи через `pvesm vg add`, що резервує більше місця для метаданих',
  ],
  DO_SHOW_LUNS: [
    'ihre LUNs mit `pvesm lun list` prüfen',
    '用 `pvesm lun list` 检查其 LUN',
    'перевірте її LUN через `pvesm lun list`',
  ],
  DO_REMOUNT: [
    'auf diesem Knoten aushängen, solange kein Gast ihn nutzt; storaged hängt ihn wieder ein',
    '在没有客户机使用时于此节点卸载；storaged 会自动重新挂载',
    'розмонтуйте на цьому вузлі, коли ним не користуються; storaged змонтує знову',
  ],
  DO_UPGRADE_ALL: [
    'storaged auf allen Knoten starten und aktualisieren; sein Protokoll sagt, worauf er wartet',
    '在所有节点上启动并升级 storaged；日志会说明它在等待什么',
    'запустіть і оновіть storaged на всіх вузлах; у журналі вказано, на що він чекає',
  ],
  DO_WAIT_FOR_QUORUM: [
    'auf das Quorum warten; bleibt das Problem, das Protokoll von storaged lesen',
    '等待达到法定票数；如问题持续，请查看 storaged 日志',
    'дочекайтеся кворуму; якщо проблема лишиться, див. журнал storaged',
  ],
  DO_USE_ONE_STORAGE: [
    'alle Gäste auf einen der Speicher umstellen und den anderen deaktivieren',
    '让所有客户机使用其中一个存储，再禁用另一个',
    'переведіть усі машини на одне сховище й вимкніть інше',
  ],
  VG_USED_TWICE: [
    "auch Speicher '{storage}' nutzt die Gruppe {vg}, die keine Sperren hat: gleichzeitige Änderungen auf zwei Knoten können sie zerstören",
    "存储 '{storage}' 也使用无锁的卷组 {vg}：两个节点同时更改可能将其破坏",
    "сховище '{storage}' теж використовує групу {vg} без блокувань: одночасні зміни на двох вузлах можуть її знищити",
  ],
  ANSWER_UNREADABLE: [
    'seine Antwort ist nicht lesbar',
    '无法读取其响应',
    'його відповідь неможливо прочитати',
  ],
  REACHES_OTHER_STORAGE: [
    'erreicht einen anderen Speicher als die übrigen Knoten',
    '访问到的存储与其他节点不同',
    'бачить інше сховище, ніж решта вузлів',
  ],
  DO_SET_SHARED: [
    'als gemeinsam markieren; oder auf den einzigen Knoten beschränken, der dort Gäste hat',
    '标记为共享；或限定为唯一在其上有客户机的节点',
    'позначте як спільне або обмежте єдиним вузлом, що має там машини',
  ],
  DO_READ_LOG: ['das Protokoll von storaged lesen', '请查看 storaged 日志', 'див. журнал storaged'],
  MORE_PROBLEMS: [
    '{name} hat {count} weitere Probleme',
    '{name} 还有 {count} 个问题',
    '{name} має ще проблем: {count}',
  ],
  CLUSTER_DIRECTORY_UNWRITABLE: [
    'das Cluster-Verzeichnis (auf {text}) ist nicht beschreibbar: {reason}',
    '无法写入集群目录（位于 {text}）：{reason}',
    'неможливо писати в каталог кластера (на {text}): {reason}',
  ],
  DO_UNMARK_TEST_CLUSTER: [
    'diese Datei entfernen und clusterfs neu starten',
    '删除该文件并重启 clusterfs',
    'вилучіть цей файл і перезапустіть clusterfs',
  ],
  DO_LEAVE_LOCK: [
    'die nächste Änderung übernimmt sie; nicht von Hand entfernen',
    '下一次更改会接管它；请勿手动删除',
    'наступна зміна його перебере; не вилучайте вручну',
  ],
  DO_NAME_DEAD_NODE: [
    'ist der Knoten endgültig aus: pvesm activate {volume} --force --dead-node {node}, wo es gebraucht wird',
    '如该节点已永久关闭：在需要处运行 pvesm activate {volume} --force --dead-node {node}',
    'якщо вузол вимкнено назавжди: pvesm activate {volume} --force --dead-node {node} там, де том потрібен',
  ],
  DO_CORRECT_MULTIPATH: [
    'korrigieren; pvesm lun multipath zeigt, ob sie angewendet ist',
    '请更正；pvesm lun multipath 会显示是否已应用',
    'виправте; pvesm lun multipath покаже, чи її застосовано',
  ],
  MULTIPATH_NOT_APPLIED: [
    'die multipath.cfg des Clusters ist auf diesem Knoten nicht angewendet: {reason}',
    '集群的 multipath.cfg 未在此节点应用：{reason}',
    'multipath.cfg кластера не застосовано на цьому вузлі: {reason}',
  ],
  DO_CORRECT_NODE_NAME: [
    'den Namen korrigieren; bis dahin kann dieser Knoten gemeinsame Volumes weder aktivieren noch ändern',
    '请更正名称；在此之前，此节点无法激活或更改共享卷',
    'виправте назву; доти вузол не може активувати чи змінювати спільні томи',
  ],
  LUNS_STILL_RESERVED: [
    "die LUNs von '{storage}' sind noch gegen den herausgelösten Knoten '{node}' reserviert: Schreiben kann scheitern, wenn ein Pfad zurückkehrt",
    "存储 '{storage}' 的 LUN 仍对已分离的节点 '{node}' 保持预留：路径恢复时写入可能失败",
    "LUN сховища '{storage}' досі зарезервовано проти відокремленого вузла '{node}': запис може не вдатися, коли шлях повернеться",
  ],
  DO_SHOW_ALL_FINDINGS: [
    '`pvesm doctor --all` ausführen',
    '运行 `pvesm doctor --all`',
    'виконайте `pvesm doctor --all`',
  ],
  DO_INSTALL_PVE_PACKAGE: [
    'das Paket storaged-pve (neu) installieren',
    '安装或重装 storaged-pve 软件包',
    'встановіть або перевстановіть пакунок storaged-pve',
  ],
  PVE_IGNORES_LEASES: [
    'Proxmox VE beachtet hier keine Belegungen und löscht Unbekanntes aus storage.cfg; {reason}',
    'Proxmox VE 在此忽略租约，并会删除 storage.cfg 中它不认识的内容；{reason}',
    'Proxmox VE тут ігнорує оренди й видаляє невідоме зі storage.cfg; {reason}',
  ],
  PVE_NOT_MANAGED: [
    'er hat {locking}-Sperren und ist nicht verwaltet, daher können Gäste von Proxmox VE nicht migrieren',
    '它使用 {locking} 锁且未被托管，因此 Proxmox VE 的客户机无法迁移',
    'воно має блокування {locking} і не кероване, тож машини Proxmox VE не можуть мігрувати',
  ],
  PVE_NO_LEASES: [
    'er ist nicht verwaltet, daher hindert nichts zwei Knoten daran, dasselbe Volume zu nutzen',
    '它未被托管，因此无法阻止两个节点使用同一个卷',
    'воно не кероване, тож ніщо не заважає двом вузлам використовувати той самий том',
  ],
  PVE_CANNOT_USE: [
    'Proxmox VE selbst kann ihn nicht nutzen: {reason}',
    'Proxmox VE 自身无法使用它：{reason}',
    'сам Proxmox VE не може його використати: {reason}',
  ],
  DO_WAIT_FOR_RETRY: [
    'storaged versucht es selbst erneut; sein Protokoll nennt den Grund',
    'storaged 会自行重试；日志会说明失败原因',
    'storaged повторить сам; причину вказано в журналі',
  ],
  RECORD_DAMAGED: [
    '{value} ist beschädigt oder von einer neueren Version',
    '{value} 已损坏或来自更新的版本',
    '{value} пошкоджено або створено новішою версією',
  ],
  DO_READ_CLUSTERFS_LOG: [
    'das Protokoll des Cluster-Dateisystems lesen',
    '请查看集群文件系统的日志',
    'див. журнал кластерної файлової системи',
  ],
};
