import type { ReasonTexts } from '../reasons';

/** What to do. */
export const advice: ReasonTexts = {
  DO_START_NODES: [
    'fehlende Knoten starten; das Netz mit corosync-cfgtool -s prüfen',
    '启动缺失的节点；用 corosync-cfgtool -s 检查网络',
    'запустіть відсутні вузли; перевірте мережу через corosync-cfgtool -s',
  ],
  DO_START_NODE: [
    'starten; ist er verloren, erst `pvesm fence {node}` ausführen, dann seine Volumes übernehmen oder ihn entfernen',
    '启动它；如已丢失，先运行 `pvesm fence {node}`，再接管其卷或将其移除',
    'запустіть його; якщо його втрачено, виконайте `pvesm fence {node}`, перш ніж перебирати його томи чи вилучати його',
  ],
  DO_CHECK_DAEMON: [
    'prüfen, ob storaged dort läuft, und sein Protokoll lesen',
    '检查该节点的 storaged 是否运行，并查看日志',
    'перевірте, чи працює там storaged, і перегляньте його журнал',
  ],
  DO_SYNC_CLOCKS: [
    'alle Knoten mit denselben Zeitservern abgleichen (chronyc sources)',
    '让所有节点使用相同的时间服务器（chronyc sources）',
    'синхронізуйте всі вузли з однаковими серверами часу (chronyc sources)',
  ],
  DO_FINISH_UPGRADE: [
    'das Upgrade abschließen: alle Knoten brauchen dieselbe Version',
    '完成升级：所有节点的版本必须相同',
    'завершіть оновлення: усім вузлам потрібна однакова версія',
  ],
  DO_COMPARE_NODES: [
    'die Knoten vergleichen: Verkabelung, Exporte, Hostnamen, Monitore',
    '比较各节点：布线、导出、主机名、监视器',
    'порівняйте вузли: кабелі, експорти, імена хостів, монітори',
  ],
  DO_MERGE_CONFLICT: [
    'mit /etc/pve vergleichen, Benötigtes zurückkopieren, dann das Verzeichnis entfernen',
    '与 /etc/pve 比较，复制回仍需要的内容，然后删除该目录',
    'порівняйте з /etc/pve, скопіюйте потрібне назад і вилучіть каталог',
  ],
  DO_REMOVE_CAUSE: [
    'die Ursache beheben; pvesm status zeigt, wann es wieder geht',
    '排除原因；pvesm status 会显示何时恢复',
    'усуньте причину; pvesm status покаже, коли все запрацює',
  ],
  DO_CORRECT_STORAGE: [
    'die Definition korrigieren: pvesm set',
    '更正其定义：pvesm set',
    'виправте визначення: pvesm set',
  ],
  DO_INSTALL_PLUGIN: [
    'das Paket von storaged für diesen Typ installieren und storaged neu starten',
    '安装 storaged 用于此类型的软件包，然后重启 storaged',
    'встановіть пакунок storaged для цього типу й перезапустіть storaged',
  ],
  DO_FREE_WORKERS: [
    'den Speicher reparieren, auf den sie warten; oder alle Gäste wegbewegen und neu starten',
    '修复它们等待的存储；或迁走所有客户机后重启',
    'відновіть сховище, на яке вони чекають; або перенесіть усіх гостей і перезавантажте вузол',
  ],
  DO_DECIDE_MIGRATION: [
    'pvesm migrate commit, wenn der Gast auf dem Ziel läuft, sonst pvesm migrate abort',
    '若客户机在目标节点运行则执行 pvesm migrate commit，否则 pvesm migrate abort',
    'pvesm migrate commit, якщо машина працює на цільовому вузлі, інакше pvesm migrate abort',
  ],
  DO_ALLOW_LUN: [
    '`pvesm lun allow {wwid}` ausführen, wenn sie benutzt werden soll',
    '如需使用，请运行 `pvesm lun allow {wwid}`',
    'виконайте `pvesm lun allow {wwid}`, якщо хочете його використати',
  ],
  DO_SHOW_LUN: [
    'Details zeigt `pvesm lun show {wwid}`',
    '运行 `pvesm lun show {wwid}` 查看详情',
    'подробиці покаже `pvesm lun show {wwid}`',
  ],
  DO_ALLOW_ACCESS: [
    'diesem Knoten Schreibzugriff geben; ein NFS-Export braucht no_root_squash',
    '授予此节点写权限；NFS 导出需要 no_root_squash',
    'надайте цьому вузлу право запису; експорту NFS потрібен no_root_squash',
  ],
  DO_MAKE_WRITABLE: [
    'beschreibbar exportieren oder einhängen',
    '以可写方式导出或挂载',
    'експортуйте або змонтуйте з правом запису',
  ],
  DO_FREE_SPACE: ['dort Platz schaffen', '释放一些空间', 'звільніть там місце'],
  DO_CHECK_SERVER: [
    'den Server und das Netz zu diesem Knoten prüfen',
    '检查服务器及其与此节点之间的网络',
    'перевірте сервер і мережу між ним та цим вузлом',
  ],
  DO_CORRECT_FIELD: [
    "'{property}' korrigieren oder diesen Knoten auslassen",
    "更正 '{property}'，或排除此节点",
    "виправте '{property}' або виключіть цей вузол",
  ],
  DO_LEAVE_OUT: [
    'die Ursache beheben oder diesen Knoten auslassen',
    '排除原因，或排除此节点',
    'усуньте причину або виключіть цей вузол',
  ],
  DO_USE_OWN_TOOLS: [
    "storaged unterstützt diesen Typ nicht: den Speicher mit seinen eigenen Werkzeugen nutzen; braucht ihn auf diesem Knoten nichts, in 'nodes' nur die anderen nennen",
    "storaged 不支持此类型：请用其自带工具管理；如果此节点不需要它，在 'nodes' 中只列出其他节点",
    "storaged не підтримує цей тип: користуйтеся власними засобами сховища; якщо на цьому вузлі воно не потрібне, залиште в 'nodes' лише інші вузли",
  ],
  DO_MAKE_ROOM: [
    'vergrößern, sein Kontingent erhöhen oder Volumes auf einen anderen Speicher verschieben',
    '扩容、提高配额，或将卷移到其他存储',
    'збільште його, підвищте квоту або перенесіть томи до іншого сховища',
  ],
  DO_TAKE_OVER: [
    'um seine Gäste anderswo zu starten: `pvesm fence {node}`, dann `pvesm activate {volume} --force` auf ihrem neuen Knoten',
    '要在别处运行其客户机：先 `pvesm fence {node}`，再在新节点上 `pvesm activate {volume} --force`',
    'щоб запустити його гостей деінде: `pvesm fence {node}`, потім `pvesm activate {volume} --force` на їхньому новому вузлі',
  ],
};
