import type { ReasonTexts } from '../reasons';

/** LUNs and volume groups. */
export const san: ReasonTexts = {
  LUN_PATHS_LOST: [
    '{count} von {total} Pfaden sind nutzbar',
    '{count}/{total} 条路径可用',
    'придатних шляхів: {count} з {total}',
  ],
  LUN_NO_PATH: ['kein Pfad ist nutzbar', '没有可用路径', 'немає придатного шляху'],
  LUN_MAP_EMPTY: ['die Map hat keinen Pfad mehr', '映射中已没有路径', 'у мапі не залишилося шляхів'],
  LUN_GONE: ['das Array hat diese LUN nicht mehr', '阵列上已没有此 LUN', 'масив більше не має цього LUN'],
  LUN_NO_MAP: [
    'multipathd hat keine Map dafür angelegt',
    'multipathd 尚未为其创建映射',
    'multipathd не створив для нього мапи',
  ],
  LUN_REASSIGNED: [
    'Pfad {device} führt jetzt zu LUN {wwid}, weil das Array die LUN-Nummer neu vergeben hat; pvesm lun scan ausführen',
    '阵列重新分配了 LUN 编号，路径 {device} 现在指向 LUN {wwid}；请运行 pvesm lun scan',
    'шлях {device} тепер веде до LUN {wwid}, бо масив перепризначив номер; виконайте pvesm lun scan',
  ],
  LUN_SIZES_DIFFER: [
    'Pfad {device} hat {bytes} Bytes, {other} aber {other_bytes}; pvesm lun resize ausführen',
    '路径 {device} 为 {bytes} 字节，而 {other} 为 {other_bytes}；请运行 pvesm lun resize',
    'шлях {device} має {bytes} байтів, а {other} має {other_bytes}; виконайте pvesm lun resize',
  ],
  LUN_UNUSABLE: [
    'LUN {wwid} ist für die Volume-Gruppe "{vg}" nicht nutzbar: {reason}',
    'LUN {wwid} 不能用于卷组 "{vg}"：{reason}',
    'LUN {wwid} не можна використати для групи томів "{vg}": {reason}',
  ],
  LUN_UNKNOWN: [
    'kein Knoten sieht sie; siehe pvesm lun list',
    '没有节点能看到它；参见 pvesm lun list',
    'жоден вузол його не бачить; див. pvesm lun list',
  ],
  LUN_NOT_SEEN: ['Knoten {node} sieht sie nicht', '节点 {node} 看不到它', 'вузол {node} його не бачить'],
  LUN_FEW_PATHS: [
    'Knoten {node} hat {count} von {total} Pfaden',
    '节点 {node} 有 {count}/{total} 条路径',
    'вузол {node} має {count} з {total} шляхів',
  ],
  LUN_OPEN: ['Knoten {node} hat sie geöffnet', '节点 {node} 正在使用它', 'його відкрито на вузлі {node}'],
  LUN_HAS_VG: [
    'Knoten {node} findet darauf die Volume-Gruppe "{vg}"',
    '节点 {node} 在其上发现卷组 "{vg}"',
    'вузол {node} бачить на ньому групу томів "{vg}"',
  ],
  LUN_HAS_DATA: [
    'Knoten {node} findet darauf Daten ({content}, {signature}); zum Löschen: --force --wipe-signature {signature}',
    '节点 {node} 在其上发现数据（{content}，{signature}）；如需擦除：--force --wipe-signature {signature}',
    'вузол {node} бачить на ньому дані ({content}, {signature}); щоб стерти: --force --wipe-signature {signature}',
  ],
  LUN_REMOVAL_UNFINISHED: [
    'das Entfernen dieser LUN ist nicht abgeschlossen; nächster Schritt: {step}',
    '此 LUN 的移除尚未完成；下一步：{step}',
    'вилучення цього LUN не завершено; наступний крок: {step}',
  ],
  NO_MULTIPATHD: [
    'multipathd läuft nicht; multipathd.service starten',
    'multipathd 未运行；请启动 multipathd.service',
    'multipathd не працює; запустіть multipathd.service',
  ],
  NO_LOCK_MANAGER: [
    '{daemon} läuft nicht, wird aber für {locking}-Sperren gebraucht; dort starten (systemctl enable --now {text}) oder --locking none verwenden',
    '{locking} 锁需要 {daemon}，但它未运行；请启动（systemctl enable --now {text}），或使用 --locking none',
    '{daemon} не працює, але потрібен для блокувань {locking}; запустіть його (systemctl enable --now {text}) або вкажіть --locking none',
  ],
  SETUP_UNFINISHED: [
    "die Einrichtung von '{storage}' ist nicht abgeschlossen: fortsetzen oder rückgängig machen",
    "存储 '{storage}' 的设置尚未完成：请继续或撤销",
    "налаштування сховища '{storage}' не завершено: продовжте або скасуйте його",
  ],
  SETUP_FOREIGN_VG: [
    'die Volume-Gruppe "{vg}" stammt vielleicht nicht von dieser Einrichtung und bleibt; die Einrichtung mit keep=1 verwerfen',
    '卷组 "{vg}" 可能不是此次设置创建的，因此予以保留；可用 keep=1 放弃该设置',
    'групу томів "{vg}" могло створити не це налаштування, тому її залишено; відкиньте налаштування з keep=1',
  ],
  SETUP_VG_EXTENDED: [
    'die Volume-Gruppe "{vg}" wurde auf andere LUNs erweitert und bleibt; die Einrichtung mit keep=1 verwerfen',
    '卷组 "{vg}" 已扩展到其他 LUN，因此予以保留；可用 keep=1 放弃该设置',
    'групу томів "{vg}" розширено на інші LUN, тому її залишено; відкиньте налаштування з keep=1',
  ],
  VG_EXISTS: ['die Volume-Gruppe "{vg}" gibt es schon', '卷组 "{vg}" 已存在', 'група томів "{vg}" вже існує'],
  VG_NOT_EMPTY: [
    'die Volume-Gruppe "{vg}" hat {count} Volumes; diese zuerst entfernen',
    '卷组 "{vg}" 中有 {count} 个卷；请先移除',
    'у групі "{vg}" є томи ({count}); спершу вилучіть їх',
  ],
  VG_IN_USE: [
    'die Volume-Gruppe "{vg}" wird von Speicher \'{storage}\' genutzt; diesen zuerst entfernen',
    '卷组 "{vg}" 正被存储 \'{storage}\' 使用；请先移除该存储',
    'групу томів "{vg}" використовує сховище \'{storage}\'; спершу вилучіть його',
  ],
  VG_PARTIAL: [
    '{count} von {total} Geräten der Volume-Gruppe {vg} fehlen auf diesem Knoten',
    '此节点缺少卷组 {vg} 的 {count}/{total} 个设备',
    'на цьому вузлі бракує {count} з {total} пристроїв групи томів {vg}',
  ],
  ON_LUN: ['LUN {wwid}: {reason}', 'LUN {wwid}：{reason}', 'LUN {wwid}: {reason}'],
  STORAGE_PATHS_LOST: [
    'Knoten {node} hat {count} von {total} Pfaden zur LUN {wwid}',
    '节点 {node} 到 LUN {wwid} 有 {count}/{total} 条路径',
    'вузол {node} має {count} з {total} шляхів до LUN {wwid}',
  ],
  LUN_VANISHED: ['dieser Knoten sieht sie nicht mehr', '此节点已看不到它', 'цей вузол його більше не бачить'],
};
