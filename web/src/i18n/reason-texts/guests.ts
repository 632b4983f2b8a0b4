import type { ReasonTexts } from '../reasons';

export const guests: ReasonTexts = {
  GUEST_VOLUME_UNUSABLE: [
    "Gast {value} hat '{volume}' als {text}, was storaged nicht aktivieren kann: {reason}",
    "客户机 {value} 将 '{volume}' 用作 {text}，但 storaged 无法激活：{reason}",
    "машина {value} має '{volume}' як {text}, але storaged не може його активувати: {reason}",
  ],
  DO_RESTORE_VOLUME: [
    'das Volume wiederherstellen oder die Konfiguration des Gasts korrigieren',
    '恢复该卷，或更正客户机配置',
    'відновіть том або виправте конфігурацію машини',
  ],
  GUEST_VOLUME_MISSING: [
    "Gast {value} hat '{volume}' als {text}, doch dieses Volume gibt es nicht",
    "客户机 {value} 将 '{volume}' 用作 {text}，但该卷不存在",
    "машина {value} має '{volume}' як {text}, але такого тому немає",
  ],
  DO_MOVE_LEASE: [
    'sicherstellen, dass dort nichts das Volume nutzt, und es dort deaktivieren',
    '确认该节点未使用此卷，然后在那里停用',
    'переконайтеся, що там том не використовується, і деактивуйте його там',
  ],
  GUEST_LEASE_ELSEWHERE: [
    "Gast {value} läuft auf '{volume}' ({text}), doch Knoten '{node}' hat es belegt",
    "客户机 {value} 正在使用 '{volume}'（{text}），但租约属于节点 '{node}'",
    "машина {value} працює на '{volume}' ({text}), але його утримує вузол '{node}'",
  ],
  DO_MANAGE: [
    '`pvesm manage {storage}` ausführen',
    '运行 `pvesm manage {storage}`',
    'виконайте `pvesm manage {storage}`',
  ],
  DO_ACTIVATE: [
    '`pvesm activate {volume}` auf Knoten {node} ausführen',
    '在节点 {node} 上运行 `pvesm activate {volume}`',
    'виконайте `pvesm activate {volume}` на вузлі {node}',
  ],
  GUEST_WITHOUT_LEASE: [
    "Gast {value} läuft auf '{volume}' ({text}) ohne Belegung, daher könnte auch ein anderer Knoten es nutzen",
    "客户机 {value} 在没有租约的情况下使用 '{volume}'（{text}），其他节点也可能使用该卷",
    "машина {value} працює на '{volume}' ({text}) без оренди, тож ним може скористатися й інший вузол",
  ],
  VOLUME_MAY_BE_IN_USE: [
    "'{volume}' gehört Gast {value} ({text}) auf {node}, dessen Zustand unbekannt ist: den Knoten starten oder aussperren, oder die Konfiguration des Gasts auf einen anderen Knoten verschieben",
    "卷 '{volume}' 属于节点 {node} 上的客户机 {value}（{text}），无法得知其是否运行：请让该节点上线、将其屏蔽，或将客户机配置移到其他节点",
    "том '{volume}' належить машині {value} ({text}) на {node}, стан якої невідомий: запустіть чи заблокуйте вузол або перенесіть конфігурацію машини",
  ],
  VOLUME_NEEDED: [
    "Gast {value} ({text}) auf {node} braucht '{volume}': {reason}",
    "节点 {node} 上的客户机 {value}（{text}）需要卷 '{volume}'：{reason}",
    "том '{volume}' потрібен машині {value} ({text}) на {node}: {reason}",
  ],
  VOLUME_CONFIGURED: [
    "'{volume}' ist {text} von Gast {value}: zuerst dort entfernen",
    "卷 '{volume}' 是客户机 {value} 的 {text}：请先在客户机中移除",
    "том '{volume}' є {text} машини {value}: спершу вилучіть його там",
  ],
  REFERENCE_UNKNOWN: [
    'diese Zeile verweist vielleicht auf eine Art darauf, die storaged nicht versteht; zuerst den Verweis entfernen',
    '该行可能以 storaged 无法理解的方式引用它；请先移除引用',
    'цей рядок може посилатися на нього незрозумілим для storaged чином; спершу вилучіть посилання',
  ],
  DO_DETACH_LAYER: [
    'mit `qemu-img rebase` oder `qemu-img convert` lösen, oder zuerst jene Disk entfernen (vor qemu-img den Gast stoppen)',
    '用 `qemu-img rebase` 或 `qemu-img convert` 将其分离，或先移除该磁盘（运行 qemu-img 前请先停止客户机）',
    'від’єднайте через `qemu-img rebase` чи `qemu-img convert` або спершу вилучіть той диск (перед qemu-img зупиніть гостя)',
  ],
  REFERENCE_FIXED: [
    'storaged kann diesen Verweis nicht ändern; ihn zuerst entfernen',
    'storaged 无法更改该引用；请先移除',
    'storaged не може змінити це посилання; спершу вилучіть його',
  ],
  DO_USE_ALIAS: [
    "er kennt es als '{volume}'; diese ID verwenden",
    "它使用的 ID 是 '{volume}'；请使用该 ID",
    "вона знає його як '{volume}'; використайте цей ID",
  ],
  DO_REMOVE_SAVED_STATE: [
    'sein gesicherter Arbeitsspeicher würde nicht mehr zur Disk passen: zuerst `virsh managedsave-remove` ausführen',
    '其保存的内存将与磁盘不一致：请先运行 `virsh managedsave-remove`',
    'збережена пам’ять не відповідатиме диску: спершу виконайте `virsh managedsave-remove`',
  ],
  DO_REMOVE_CLOUD_INIT: [
    'ein Cloud-init-Laufwerk wird am Namen erkannt; zuerst das Laufwerk entfernen',
    'cloud-init 驱动器靠名称识别；请先移除该驱动器',
    'диск cloud-init розпізнається за назвою; спершу вилучіть його',
  ],
  VOLUME_STILL_NAMED: [
    "Gast {value} auf {node} verweist noch auf '{volume}' ({text}): zuerst den Verweis entfernen",
    "节点 {node} 上的客户机 {value} 仍引用卷 '{volume}'（{text}）：请先移除引用",
    "машина {value} на {node} досі посилається на '{volume}' ({text}): спершу вилучіть посилання",
  ],
  VOLUME_HAS_OVERLAY: [
    "das Image {value} baut auf '{volume}' auf: mit `qemu-img rebase` oder `qemu-img convert` lösen oder zuerst entfernen (vor qemu-img den Gast stoppen)",
    "映像 {value} 基于卷 '{volume}'：请用 `qemu-img rebase` 或 `qemu-img convert` 分离，或先将其移除（运行 qemu-img 前请先停止客户机）",
    "образ {value} побудовано на '{volume}': від’єднайте через `qemu-img rebase` чи `qemu-img convert` або спершу вилучіть (перед qemu-img зупиніть гостя)",
  ],
  DO_REMOVE_BACKING_STORE: [
    'seine Definition nennt sonst noch die alten Schichten: zuerst <backingStore> der Disk mit `virsh edit` entfernen',
    '其定义仍会列出旧的层：请先用 `virsh edit` 移除磁盘的 <backingStore>',
    'визначення й далі міститиме старі шари: спершу вилучіть <backingStore> диска через `virsh edit`',
  ],
  CHECKSUM_MISMATCH: [
    "falsche Prüfsumme: {algorithm} von '{name}' ist {found}, nicht {value}",
    "校验和不匹配：'{name}' 的 {algorithm} 是 {found}，而不是 {value}",
    "контрольна сума не збігається: {algorithm} для '{name}' дорівнює {found}, а не {value}",
  ],
  UPLOAD_NOT_WRITTEN: [
    "'{name}' lässt sich nach {bytes} Bytes nicht auf '{storage}' schreiben: {reason}",
    "写入 {bytes} 字节后无法继续将 '{name}' 写到 '{storage}'：{reason}",
    "не вдалося записати '{name}' до '{storage}' після {bytes} байтів: {reason}",
  ],
  UPLOAD_NO_SPACE: [
    "kein Platz für {name}: auf '{storage}' fehlen {count} MiB: {text}",
    "没有空间存放 {name}：'{storage}' 还差 {count} MiB：{text}",
    "немає місця для {name}: на '{storage}' бракує {count} MiB: {text}",
  ],
};
