import type { ReasonTexts } from '../reasons';

export const alarms: ReasonTexts = {
  DO_REMOVE_COPY: [
    'wird die Kopie hier nicht mehr gebraucht, `pvesm lun remove {wwid} --force` ausführen',
    '不再需要该副本时，运行 `pvesm lun remove {wwid} --force`',
    'коли копія тут не потрібна, виконайте `pvesm lun remove {wwid} --force`',
  ],
  VG_COPY: [
    'LUN {wwid} enthält eine Kopie der Gruppe {vg}, etwa einen Snapshot des Arrays: storaged nutzt sie nicht, LVMs Befehle vielleicht schon',
    'LUN {wwid} 上有卷组 {vg} 的副本（如阵列快照）：storaged 不会使用，但 LVM 命令可能会',
    'LUN {wwid} містить копію групи {vg}, як-от знімок масиву: storaged її не використовує, а команди LVM можуть',
  ],
  DO_GUARD_VG: [
    'gehört sie einem Gast, auf jedem Knoten `pvesm vg guard` ausführen',
    '如果它属于客户机，请在每个节点上运行 `pvesm vg guard`',
    'якщо вона належить машині, виконайте `pvesm vg guard` на кожному вузлі',
  ],
  VG_NAMESAKE: [
    'LUN {wwid} enthält eine andere Gruppe namens {vg}: storaged nutzt sie nicht, LVMs Befehle vielleicht schon',
    'LUN {wwid} 上有另一个名为 {vg} 的卷组：storaged 不会使用，但 LVM 命令可能会',
    'LUN {wwid} містить іншу групу з назвою {vg}: storaged її не використовує, а команди LVM можуть',
  ],
  DO_ASK_DOCTOR: [
    '`pvesm doctor` auf {node} nennt die Volumes',
    '在 {node} 上运行 `pvesm doctor` 可列出这些卷',
    '`pvesm doctor` на {node} назве ці томи',
  ],
  OPEN_TWICE: [
    "ein Volume ist auf '{node}' und '{other}' geöffnet",
    "有一个卷同时在 '{node}' 和 '{other}' 上打开",
    "том відкрито на '{node}' і '{other}'",
  ],
  BOTH_WRITE: [
    '{reason}: schreiben beide, zerstören sie seine Daten',
    '{reason}：若两者都写入，数据将被破坏',
    '{reason}: якщо писатимуть обидва, дані буде знищено',
  ],
  DO_STOP_ONE: [
    'sofern der Gast nicht gerade migriert, einen der beiden stoppen und die Daten prüfen; für eine absichtlich geteilte Disk `pvesm shared-volume add {volume}` ausführen',
    '除非客户机正在迁移，否则请停止其一并检查数据；对有意共享的磁盘请运行 `pvesm shared-volume add {volume}`',
    'якщо машина не мігрує, зупиніть одну з двох і перевірте дані; для навмисно спільного диска виконайте `pvesm shared-volume add {volume}`',
  ],
  VOLUME_OPEN_TWICE: [
    "'{volume}' ist auf '{node}' und '{other}' geöffnet: schreiben beide, zerstören sie seine Daten",
    "卷 '{volume}' 同时在 '{node}' 和 '{other}' 上打开：若两者都写入，数据将被破坏",
    "том '{volume}' відкрито на '{node}' і '{other}': якщо писатимуть обидва, дані буде знищено",
  ],
  ALARM_PATH_LOST: [
    "'{node}' hat Pfade zu {luns} LUN(s) verloren: {wwid} hat {count} von {total}",
    "节点 '{node}' 丢失了到 {luns} 个 LUN 的路径：{wwid} 剩 {count}/{total}",
    "'{node}' втратив шляхи до {luns} LUN: {wwid} має {count} з {total}",
  ],
  ALARM_LUN_FAILED: [
    "'{node}' hat keinen Pfad zu {count} LUN(s), darunter {wwid}",
    "节点 '{node}' 没有到 {count} 个 LUN 的可用路径，包括 {wwid}",
    "'{node}' не має шляху до {count} LUN, зокрема {wwid}",
  ],
  DO_START_MULTIPATHD: [
    'multipath-tools installieren und multipathd starten',
    '安装 multipath-tools 并启动 multipathd',
    'встановіть multipath-tools і запустіть multipathd',
  ],
  ALARM_MULTIPATHD: [
    "multipathd antwortet auf '{node}' nicht, daher kehren ausgefallene Pfade nicht zurück: {reason}",
    "节点 '{node}' 上的 multipathd 无响应，故障路径不会恢复：{reason}",
    "multipathd на '{node}' не відповідає, тож шляхи не відновлюються: {reason}",
  ],
  ALARM_NO_QUORUM: [
    "'{node}' hat kein Quorum: gemeinsame Speicher sind dort nicht änderbar",
    "节点 '{node}' 未达法定票数：无法在其上更改共享存储",
    "'{node}' не має кворуму: спільні сховища там змінювати не можна",
  ],
  CLUSTER_DIRECTORY_UNUSABLE: [
    "'{node}' kann das Cluster-Verzeichnis nicht nutzen: {reason}",
    "节点 '{node}' 无法使用集群目录：{reason}",
    "'{node}' не може користуватися каталогом кластера: {reason}",
  ],
  GUEST_PAUSED: [
    "Gast {value} auf Knoten '{node}' ist wegen eines Disk-Fehlers angehalten: {reason}",
    "节点 '{node}' 上的客户机 {value} 因磁盘错误而暂停：{reason}",
    "машину {value} на вузлі '{node}' призупинено через помилку диска: {reason}",
  ],
  DISK_KEEPS_FAILING: [
    'seine Disk fällt immer wieder aus',
    '其磁盘反复出错',
    'її диск знову й знову дає збій',
  ],
  RESUME_IS_OFF: [
    'automatisches Fortsetzen ist ausgeschaltet',
    '自动恢复已关闭',
    'автоматичне відновлення вимкнено',
  ],
  DO_RESUME_GUEST: [
    'die Ursache beheben; bleibt der Gast angehalten, auf seinem Knoten `pvesm guest resume` ausführen',
    '请排除原因；若客户机仍暂停，在其节点上运行 `pvesm guest resume`',
    'усуньте причину; якщо машина лишається призупиненою, виконайте на її вузлі `pvesm guest resume`',
  ],
  TARGET_FAILED: [
    "Knoten '{node}' konnte das Ziel '{name}' nicht benachrichtigen",
    "节点 '{node}' 无法通知目标 '{name}'",
    "вузол '{node}' не зміг сповістити отримувача '{name}'",
  ],
  DO_TEST_TARGET: [
    'ein Test von diesem Knoten aus zeigt den Grund; ein erfolgreicher Test beendet diese Warnung',
    '从该节点测试此目标以查看原因；测试成功后此警告即消失',
    'перевірте отримувача з цього вузла, щоб побачити причину; успішна перевірка знімає це попередження',
  ],
  GUEST_DISK_TEMPLATE: [
    "Gast {value} kann nicht starten: '{volume}' ({text}) ist eine Vorlage und nicht beschreibbar",
    "客户机 {value} 无法启动：'{volume}'（{text}）是模板，不可写入",
    "машина {value} не може запуститися: '{volume}' ({text}) є шаблоном, у який не можна записувати",
  ],
  GUEST_MACHINE_OLD: [
    "Gast {value} kann nicht starten: '{volume}' ({text}) braucht Maschinenversion 10.0 oder neuer",
    "客户机 {value} 无法启动：'{volume}'（{text}）需要 10.0 或更高的机型版本",
    "машина {value} не може запуститися: '{volume}' ({text}) потребує версії машини 10.0 або новішої",
  ],
  MOVE_MACHINE_OLD: [
    "Gast {value} oder einer seiner Snapshots hat eine Maschinenversion unter 10.0 und kann qcow2 auf '{storage}' nicht nutzen",
    "客户机 {value} 或其某个快照的机型版本低于 10.0，无法在存储 '{storage}' 上使用 qcow2",
    "машина {value} або один з її знімків має версію, нижчу за 10.0, і не може використовувати qcow2 у сховищі '{storage}'",
  ],
  DO_RAISE_MACHINE: [
    'die Maschinenversion erhöhen oder das Format raw verwenden',
    '请提高其机型版本，或使用 raw 卷',
    'підвищте версію машини або використайте том raw',
  ],
  DO_CLONE_TEMPLATE: [
    'dem Gast einen Klon davon geben oder den Gast als Vorlage kennzeichnen',
    '请为客户机改用其克隆，或将客户机标记为模板',
    'дайте машині його клон або позначте машину як шаблон',
  ],
  LINK_DOWN: [
    "Knoten '{node}' ist über Cluster-Link {count} nicht erreichbar",
    "无法通过集群链路 {count} 访问节点 '{node}'",
    "вузол '{node}' недосяжний каналом кластера {count}",
  ],
  DO_CHECK_LINK: [
    'Kabel, Switches und Firewalls dieses Netzes prüfen',
    '请检查该网络的线缆、交换机和防火墙',
    'перевірте кабелі, комутатори й брандмауери цієї мережі',
  ],
  QDEVICE_DOWN: ['das Quorum-Gerät ist nicht verbunden', '仲裁设备未连接', 'пристрій кворуму не під’єднано'],
  DO_CHECK_QDEVICE: [
    'corosync-qdevice auf diesem Knoten, corosync-qnetd auf seinem Server und TCP-Port 5403 prüfen',
    '请检查本节点的 corosync-qdevice、其服务器上的 corosync-qnetd 以及 TCP 端口 5403',
    'перевірте corosync-qdevice на цьому вузлі, corosync-qnetd на його сервері та TCP-порт 5403',
  ],
  LUN_OF_GUEST: [
    'LUN {wwid} ist {text} von Gast {value} auf Knoten {node}: zuerst aus dem Gast entfernen',
    'LUN {wwid} 是节点 {node} 上客户机 {value} 的 {text}：请先从客户机中移除',
    'LUN {wwid} є {text} машини {value} на вузлі {node}: спершу вилучіть його з машини',
  ],
  CERTIFICATE_EXPIRES: [
    "das {name}-Zertifikat von '{node}' läuft am {text} ab",
    "节点 '{node}' 的 {name} 证书将于 {text} 过期",
    "сертифікат {name} вузла '{node}' спливає {text}",
  ],
  CERTIFICATE_EXPIRED: [
    "das {name}-Zertifikat von '{node}' ist am {text} abgelaufen",
    "节点 '{node}' 的 {name} 证书已于 {text} 过期",
    "сертифікат {name} вузла '{node}' сплив {text}",
  ],
  DO_INSTALL_CERTIFICATE: [
    'ein neues Zertifikat installieren; stammt dieses von storaged, dessen Protokoll lesen',
    '安装新证书；如果它由 storaged 生成，请查看日志',
    'встановіть новий сертифікат; якщо цей створив storaged, див. його журнал',
  ],
  DO_CHECK_RENEWAL: [
    'das Protokoll von storaged sagt, warum es nicht erneuert wird',
    '查看 storaged 日志了解未续期的原因',
    'у журналі storaged вказано, чому його не поновлено',
  ],
  ALARM_WORKERS: [
    "auf '{node}' hängen Prozesse im Kernel: {count}",
    "节点 '{node}' 上有 {count} 个进程在内核中挂起",
    "на '{node}' зависло процесів у ядрі: {count}",
  ],
  ALARM_FULL_SOON: [
    "'{storage}' ist zu {percent} % voll; wächst er so weiter, ist er am {text} voll",
    "存储 '{storage}' 已用 {percent}%；照此增长将于 {text} 占满",
    "'{storage}' заповнено на {percent} %; за такого зростання заповниться {text}",
  ],
  ALARM_FULL: [
    "'{storage}' ist zu {percent} % voll; {reason}",
    "存储 '{storage}' 已用 {percent}%；{reason}",
    "'{storage}' заповнено на {percent} %; {reason}",
  ],
  NOT_GROWING: ['er ist zuletzt nicht gewachsen', '近期没有增长', 'останнім часом не зростало'],
  NO_FORECAST: ['für eine Prognose fehlt Verlauf', '历史数据不足，无法预测', 'замало історії для прогнозу'],
  ALARM_HEALTH: [
    "'{storage}' meldet {name}: {reason}",
    "存储 '{storage}' 报告 {name}：{reason}",
    "'{storage}' повідомляє {name}: {reason}",
  ],
  DO_SHOW_HEALTH: [
    '`pvesm health {storage}` sagt, was zu tun ist',
    '`pvesm health {storage}` 会说明如何处理',
    '`pvesm health {storage}` підкаже, що робити',
  ],
  DEAD_HOLDER_OF: [
    "'{node}' fehlt und belegt {count} Volume(s), darunter '{volume}'",
    "节点 '{node}' 已失联并占用 {count} 个卷，包括 '{volume}'",
    "'{node}' відсутній і утримує томів: {count}, зокрема '{volume}'",
  ],
  ALARM_UNUSABLE: [
    "'{storage}' ist auf '{node}' nicht nutzbar: {reason}",
    "存储 '{storage}' 在节点 '{node}' 上不可用：{reason}",
    "'{storage}' непридатне на '{node}': {reason}",
  ],
  ALARM_UNRESPONSIVE: [
    "'{storage}' antwortet '{node}' nicht",
    "存储 '{storage}' 对节点 '{node}' 无响应",
    "'{storage}' не відповідає вузлу '{node}'",
  ],
  STOPPING: ['storaged wird beendet', 'storaged 正在停止', 'storaged зупиняється'],
};
