import type { ReasonTexts } from '../reasons';

export const failover: ReasonTexts = {
  HA_WOULD_NOT_RESTART: [
    "fiele '{node}' aus, würde {name} nicht neu starten: {reason}",
    "如果节点 '{node}' 故障，{name} 将不会重启：{reason}",
    "якщо '{node}' відмовить, {name} не перезапуститься: {reason}",
  ],
  HA_NO_TAKER: ['kein Knoten kann ihn übernehmen', '没有节点可以接管', 'жоден вузол не може її прийняти'],
  DO_SHARE_HA_DISK: [
    'auf einen Speicher verschieben, den diese Knoten teilen, oder die HA-Regel des Gasts ändern',
    '将其移到这些节点共享的存储，或更改客户机的 HA 规则',
    'перемістіть до спільного сховища цих вузлів або змініть правило HA',
  ],
  DO_FIND_FAILURE: [
    'die Ursache des Ausfalls klären; die Aufgabe „Failover“ zeigt, was aus seinen Gästen wurde',
    '查明节点故障原因；“故障转移”任务显示其资源的去向',
    'з’ясуйте причину відмови; завдання «Аварійне перемикання» покаже долю його ресурсів',
  ],
  HA_FAILOVER: [
    "Knoten '{node}' ist in der letzten Stunde ausgefallen, und HA hat das vermerkt",
    "节点 '{node}' 在过去一小时内发生故障，HA 已将其标记为宕机",
    "вузол '{node}' відмовив протягом останньої години, і HA це зафіксувала",
  ],
  DO_END_MAINTENANCE: [
    'reparieren, dann `ha-manager crm-command node-maintenance disable {node}` ausführen',
    '修复后运行 `ha-manager crm-command node-maintenance disable {node}`',
    'відремонтуйте й виконайте `ha-manager crm-command node-maintenance disable {node}`',
  ],
  HA_NODE_SIDELINED: [
    "Knoten '{node}' ist in einer Stunde {count}-mal ausgefallen und bleibt in Wartung",
    "节点 '{node}' 一小时内故障 {count} 次，保持维护状态",
    "вузол '{node}' лишається на обслуговуванні; відмов за годину: {count}",
  ],
  DO_START_GUARD: [
    'dort storaged und storaged-guard starten; das Protokoll von storaged nennt den Grund',
    '在其上启动 storaged 和 storaged-guard；日志会说明未加入的原因',
    'запустіть там storaged і storaged-guard; причину вказано в журналі storaged',
  ],
  HA_NODE_SILENT: [
    "Knoten '{node}' meldet sich nicht bei HA und erhält daher keine Gäste",
    "节点 '{node}' 未向 HA 管理器报告，因此不会分配客户机",
    "вузол '{node}' не звітує менеджеру HA, тож не отримує машин",
  ],
  HA_NAMESAKE: [
    "{name} kann nicht auf Knoten '{node}' laufen, weil dort ein anderer Gast denselben Namen hat",
    "{name} 无法在节点 '{node}' 上运行，因为那里有同名的其他客户机",
    "{name} не може працювати на вузлі '{node}', бо там інша машина має таку саму назву",
  ],
  DO_RENAME_NAMESAKE: [
    'jenen Gast mit `virsh domrename` umbenennen oder seine Definition entfernen',
    '用 `virsh domrename` 重命名该客户机，或删除其定义',
    'перейменуйте ту машину через `virsh domrename` або вилучіть її визначення',
  ],
  DO_SHOW_HA: [
    '`ha-manager status` zeigt Knoten und Zustand',
    '`ha-manager status` 显示其节点和状态',
    '`ha-manager status` покаже вузол і стан',
  ],
  DO_ARM_HA: [
    '`ha-manager crm-command arm-ha` ausführen',
    '运行 `ha-manager crm-command arm-ha`',
    'виконайте `ha-manager crm-command arm-ha`',
  ],
  HA_DISARMED: [
    'HA ist ausgesetzt: Gäste eines ausgefallenen Knotens werden nicht neu gestartet',
    'HA 已停用：故障节点上的客户机不会重启',
    'HA призупинено: машини вузла, що відмовить, не перезапустяться',
  ],
  HA_STANDS_STILL: ['HA steht still: {reason}', 'HA 已停滞：{reason}', 'HA зупинилася: {reason}'],
  TASK_UNFINISHED: ['die Aufgabe ist nicht beendet', '任务尚未完成', 'завдання не завершено'],
  DO_FENCE_AGAIN: [
    'ihn abschalten, oder die Ursache beheben und `pvesm fence {node}` ausführen',
    '将其关机，或排除原因后运行 `pvesm fence {node}`',
    'вимкніть його або усуньте причину й виконайте `pvesm fence {node}`',
  ],
  FENCE_INCOMPLETE: [
    "Knoten '{node}' ist nicht von allen Speichern ausgesperrt und kann noch schreiben: {reason}",
    "节点 '{node}' 未被所有存储屏蔽，仍可能写入：{reason}",
    "вузол '{node}' заблоковано не в усіх сховищах, він ще може писати: {reason}",
  ],
  DO_UNFENCE_AGAIN: [
    '`pvesm unfence {node}` ist nicht beendet: wiederholen',
    '`pvesm unfence {node}` 尚未完成：请重试',
    '`pvesm unfence {node}` не завершено: повторіть',
  ],
  DO_FORCE_UNFENCE: [
    'sobald er neu installiert oder ausgemustert ist, `pvesm unfence {node} --force` ausführen',
    '重装或报废后运行 `pvesm unfence {node} --force`',
    'після перевстановлення чи списання виконайте `pvesm unfence {node} --force`',
  ],
  DO_UNFENCE: [
    '{reason}: `pvesm unfence {node}` auf einem anderen Knoten ausführen',
    '{reason}，在其他节点上运行 `pvesm unfence {node}`',
    '{reason}, виконайте `pvesm unfence {node}` на іншому вузлі',
  ],
  IF_REPAIRED: ['wenn er repariert ist', '如已修复', 'якщо його відремонтовано'],
  AFTER_REBOOT: ['nach Reparatur und Neustart', '修复并重启后', 'після ремонту й перезавантаження'],
  NODE_FENCED: [
    "Knoten '{node}' ist ausgesperrt: die gemeinsamen Speicher weisen ihn ab",
    "节点 '{node}' 已被屏蔽：共享存储会拒绝它",
    "вузол '{node}' заблоковано: спільні сховища його відхиляють",
  ],
  NODE_STILL_FENCED: [
    "Knoten '{node}' ist nach einem Neustart zurück, aber noch ausgesperrt",
    "节点 '{node}' 已重启并重新加入，但仍被屏蔽",
    "вузол '{node}' повернувся після перезавантаження, але досі заблокований",
  ],
  DO_REGAIN_MAJORITY: [
    'fehlende Knoten starten; sind sie verloren, aussperren und entfernen',
    '启动缺失的节点；如已丢失，请屏蔽并移除',
    'запустіть відсутні вузли; якщо їх втрачено, заблокуйте й вилучіть',
  ],
  NO_MAJORITY: [
    'diese Seite hat ein Quorum ohne Stimmenmehrheit: die fehlenden Knoten laufen vielleicht mit einem eigenen',
    '这一侧达到法定票数但不占多数：缺失的节点可能正以自己的法定票数运行',
    'ця сторона має кворум без більшості голосів: відсутні вузли можуть працювати з власним',
  ],
  DO_CORRECT_CLUSTER_CFG: [
    '/etc/pve/cluster.cfg korrigieren; bis dahin wird kein Knoten automatisch ausgesperrt oder zurückgesetzt',
    '更正 /etc/pve/cluster.cfg；在此之前不会自动屏蔽或重置节点',
    'виправте /etc/pve/cluster.cfg; доти вузли не блокуються й не перезапускаються автоматично',
  ],
  NO_FENCE_DEVICE: [
    "Knoten '{node}' hat kein Fence-Gerät",
    "节点 '{node}' 没有屏蔽设备",
    "вузол '{node}' не має пристрою блокування",
  ],
  NO_FENCE_AGENT: [
    "auf '{node}' fehlt {name}: das Paket fence-agents installieren",
    "节点 '{node}' 没有程序 {name}：请安装 fence-agents",
    "на '{node}' немає {name}: встановіть пакунок fence-agents",
  ],
  FENCE_DEVICE_WRONG: [
    "{name} meldet '{node}' als aus, doch er ist online: Adresse oder Anschluss des Geräts korrigieren",
    "{name} 报告节点 '{node}' 已关机，但它在线：请更正设备的地址或插口",
    "{name} повідомляє, що '{node}' вимкнено, але він у мережі: виправте адресу чи розетку пристрою",
  ],
  DO_TEST_FENCE_DEVICE: [
    'reparieren, dann `pvesm fence-device test {node}` ausführen',
    '修复后运行 `pvesm fence-device test {node}`',
    'відремонтуйте й виконайте `pvesm fence-device test {node}`',
  ],
  FENCE_DEVICE_FAILED: [
    "Knoten '{node}' kann das Fence-Gerät von '{other}' nicht nutzen: {reason}",
    "节点 '{node}' 无法使用 '{other}' 的屏蔽设备：{reason}",
    "вузол '{node}' не може скористатися пристроєм блокування '{other}': {reason}",
  ],
  ON_HA_GUEST: ['vm:{name}: {reason}', 'vm:{name}：{reason}', 'vm:{name}: {reason}'],
  HA_NO_QUORUM: ['der Cluster hat kein Quorum', '集群未达法定票数', 'кластер не має кворуму'],
  HA_NOT_FOUND: [
    'er ist nicht auf genau einem erreichbaren Knoten definiert, oder ein anderer belegt seine Volumes',
    '它并非恰好定义在一个在线节点上，或其卷被其他节点占用',
    'її визначено не рівно на одному доступному вузлі, або її томи утримує інший',
  ],
  HA_WAITS_FOR_ARMING: [
    'HA ist ausgesetzt: ha-manager crm-command arm-ha ausführen',
    'HA 已停用：请运行 ha-manager crm-command arm-ha',
    'HA призупинено: виконайте ha-manager crm-command arm-ha',
  ],
  HA_NODE_LOST: [
    "Knoten '{node}' fehlt und wird ausgesperrt, falls er nicht zurückkehrt",
    "节点 '{node}' 已失联，如不恢复将被屏蔽",
    "вузол '{node}' втрачено; його буде заблоковано, якщо не повернеться",
  ],
  HA_DAEMON_SILENT: [
    "storaged auf '{node}' antwortet nicht",
    "节点 '{node}' 上的 storaged 无响应",
    "storaged на '{node}' не відповідає",
  ],
  HA_NODE_SHUT_DOWN: [
    "er wartet, bis '{node}' wieder hochgefahren ist",
    "正在等待节点 '{node}' 关机后恢复",
    "чекає на повернення '{node}' після вимкнення",
  ],
  HA_MAY_RUN: [
    "er läuft vielleicht noch auf '{node}'",
    "它可能仍在节点 '{node}' 上运行",
    "вона може досі працювати на '{node}'",
  ],
  HA_NO_WATCHDOG: [
    "er läuft vielleicht noch auf '{node}', der keinen aktiven Watchdog hat",
    "它可能仍在未启用看门狗的节点 '{node}' 上运行",
    "вона може досі працювати на '{node}' без активного сторожового таймера",
  ],
  HA_UNGUARDED: [
    "er läuft vielleicht auf '{node}', der ausfiel, bevor er ihn überwachen konnte",
    "它可能在节点 '{node}' 上运行，该节点在开始守护前已失联",
    "вона може працювати на '{node}', який зник до початку нагляду",
  ],
  HA_MAY_WRITE: [
    "Speicher '{storage}' hat seinen Knoten nicht ausgesperrt",
    "存储 '{storage}' 尚未屏蔽其节点",
    "сховище '{storage}' не заблокувало її вузол",
  ],
  HA_NO_STORAGE: [
    "Speicher '{storage}' ist nicht aktiv, wo er laufen könnte",
    "存储 '{storage}' 在可运行的节点上未激活",
    "сховище '{storage}' неактивне там, де вона могла б працювати",
  ],
  HA_APART: [
    'eine Regel trennt ihn von {name}',
    '规则要求它与 {name} 分开',
    'правило тримає її окремо від {name}',
  ],
  HA_TOGETHER: [
    'er ist noch nicht auf einem Knoten mit {name}',
    '它尚未与 {name} 位于同一节点',
    'вона ще не на одному вузлі з {name}',
  ],
  HA_START_ORDER: ['{name} startet vor ihm', '{name} 先于它启动', '{name} запускається раніше'],
  HA_NO_NODE: [
    'kein Knoten ist online und außer Wartung',
    '没有在线且不在维护中的节点',
    'немає вузла в мережі поза обслуговуванням',
  ],
  HA_RULE: [
    "'{name}' beschränkt ihn auf andere Knoten",
    "'{name}' 将其限制在其他节点",
    "'{name}' обмежує її іншими вузлами",
  ],
  HA_PRIORITY: [
    "'{name}' bevorzugt einen anderen Knoten und würde ihn dorthin verschieben: Failback abschalten",
    "'{name}' 优先其他节点并会将其移回：请关闭故障回切",
    "'{name}' надає перевагу іншому вузлу й поверне її туди: вимкніть повернення",
  ],
  HA_NO_MEMORY: [
    'wo er laufen könnte, ist zu wenig Arbeitsspeicher frei',
    '可运行的节点上内存不足',
    'там, де вона могла б працювати, бракує пам’яті',
  ],
  HA_IN_PROGRESS: ['sein Knoten arbeitet daran', '其节点正在处理', 'її вузол працює над цим'],
  HA_BLOCKED: ['sein Start muss warten', '其启动需要等待', 'її запуск має зачекати'],
  HA_RETRY: [
    'der letzte Versuch schlug fehl, ein weiterer folgt',
    '上次尝试失败，将再次尝试',
    'остання спроба не вдалася, буде ще одна',
  ],
  HA_START_FAILED: [
    'alle Startversuche schlugen fehl: die Ursache beheben, ihn deaktivieren, dann starten',
    '所有启动尝试均失败：请排除原因，先禁用再启动',
    'усі спроби запуску невдалі: усуньте причину, вимкніть, потім запустіть',
  ],
  HA_STOP_FAILED: [
    'er ließ sich nicht stoppen: von Hand beenden und deaktivieren',
    '无法停止：请手动结束并禁用',
    'її не вдалося зупинити: завершіть вручну й вимкніть',
  ],
  HA_MOVE_FAILED: [
    'alle Versuche, ihn zu verschieben, schlugen fehl: die Ursache beheben und ihn migrieren',
    '所有移动尝试均失败：请排除原因后迁移',
    'усі спроби переміщення невдалі: усуньте причину й перенесіть її',
  ],
  HA_LACKS_PROOF: [
    '{reason}: ist der Knoten aus, ha-manager confirm-off ausführen',
    '{reason}：如节点已关机，请运行 ha-manager confirm-off',
    '{reason}: якщо вузол вимкнено, виконайте ha-manager confirm-off',
  ],
};
