import { catalogue } from '../../i18n';

/** For each kind of cause what was found, and what to do. {n} counts the nodes, or the ports of the array. */
export const causeText = catalogue({
  dead: [
    'No node has a path to {luns}',
    'Kein Knoten hat einen Pfad zu {luns}',
    '没有节点有通往 {luns} 的路径',
    'Жоден вузол не має шляху до {luns}',
  ],
  deadAdvice: [
    'Check the array, its LUN mappings and the switches.',
    'Prüfen Sie das Array, seine LUN-Zuordnungen und die Switches.',
    '请检查阵列、其 LUN 映射和交换机。',
    'Перевірте масив, призначення LUN і комутатори.',
  ],
  arrayPort: [
    {
      one: 'Array port {ports} does not answer any node',
      other: 'Array ports {ports} do not answer any node',
    },
    {
      one: 'Array-Port {ports} antwortet keinem Knoten',
      other: 'Die Array-Ports {ports} antworten keinem Knoten',
    },
    '阵列端口 {ports} 对所有节点均无响应',
    'Жоден вузол не досягає масиву через {ports}',
  ],
  arrayPortAdvice: [
    'Check the array or its switch port.',
    'Prüfen Sie das Array oder seinen Switch-Port.',
    '请检查阵列或其交换机端口。',
    'Перевірте масив або його порт на комутаторі.',
  ],
  lostPaths: [
    '{nodes} has lost paths to {luns}',
    '{nodes} hat Pfade zu {luns} verloren',
    '{nodes} 丢失了通往 {luns} 的路径',
    '{nodes} втратив шляхи до {luns}',
  ],
  nodePortAdvice: [
    'They start at its port {ports}: check its cable and transceiver.',
    'Sie beginnen an seinem Port {ports}: Prüfen Sie Kabel und Transceiver.',
    '它们都始于其端口 {ports}：请检查线缆和光模块。',
    'Вони починаються з його порту {ports}: перевірте кабель і трансивер.',
  ],
  nodeLinkAdvice: [
    "Other nodes reach {ports}, so it is not the array: check {nodes}'s cable, switch port and zone or VLAN.",
    'Andere Knoten erreichen {ports}, es liegt also nicht am Array: Prüfen Sie Kabel, Switch-Port und Zone oder VLAN von {nodes}.',
    '其他节点可以访问 {ports}，因此不是阵列的问题：请检查 {nodes} 的线缆、交换机端口以及分区或 VLAN。',
    'Інші вузли досягають {ports}, тож річ не в масиві: перевірте кабель, порт комутатора та зону або VLAN вузла {nodes}.',
  ],
  linkAdvice: [
    'It does not reach {ports}: check both ends and the switch.',
    'Er erreicht {ports} nicht: Prüfen Sie beide Enden und den Switch.',
    '它无法访问 {ports}：请检查两端和交换机。',
    'Він не досягає {ports}: перевірте обидва кінці та комутатор.',
  ],
  missing: [
    { one: '{nodes} does not see {luns}', other: '{nodes} do not see {luns}' },
    { one: '{nodes} sieht {luns} nicht', other: '{nodes} sehen {luns} nicht' },
    '{nodes} 看不到 {luns}',
    '{luns} не видно з {nodes}',
  ],
  missingAdvice: [
    'Rescan. If that does not help, add {nodes} to the host group on the array.',
    'Suchen Sie neu. Hilft das nicht, nehmen Sie {nodes} in die Hostgruppe des Arrays auf.',
    '请重新扫描。如果无效，请在阵列上将 {nodes} 加入主机组。',
    'Повторіть пошук. Якщо не допоможе, додайте {nodes} до групи хостів на масиві.',
  ],
  size: [
    { one: '{nodes} still sees {size} of {luns}', other: '{nodes} still see {size} of {luns}' },
    '{luns} hat auf {nodes} noch {size}',
    '{nodes} 看到的 {luns} 仍为 {size}',
    '{luns} на {nodes} досі має {size}',
  ],
  sizeAdvice: [
    'Resize applies the new size on all nodes.',
    'Übernehmen Sie die Größe vom Array auf allen Knoten.',
    '“调整大小”会在所有节点上应用新容量。',
    'Зміна розміру застосує новий розмір на всіх вузлах.',
  ],
  fewerPaths: [
    '{nodes} has fewer paths to {luns} than other nodes',
    '{nodes} hat weniger Pfade zu {luns} als andere Knoten',
    '{nodes} 通往 {luns} 的路径少于其他节点',
    '{nodes} має менше шляхів до {luns}, ніж інші вузли',
  ],
  fewerPathsAdvice: [
    'Check its ports and zones, then rescan.',
    'Prüfen Sie seine Ports und Zonen und suchen Sie neu.',
    '请检查其端口和分区，然后重新扫描。',
    'Перевірте його порти й зони та повторіть пошук.',
  ],
  other: [
    'A problem with {luns} on {nodes}',
    'Ein Problem mit {luns} auf {nodes}',
    '{nodes} 上的 {luns} 有问题',
    'Проблема з {luns} на {nodes}',
  ],
  otherAdvice: ['{reason}.', '{reason}.', '{reason}。', '{reason}.'],
  stillWorks: [
    'Guests keep running on the other paths.',
    'Gäste laufen über die anderen Pfade weiter.',
    '客户机通过其余路径继续运行。',
    'Гостьові машини працюють через інші шляхи.',
  ],
  outage: [
    "Guests there can't reach their disks on {storages}.",
    'Gäste erreichen dort ihre Disks auf {storages} nicht.',
    '那里的客户机无法访问其在 {storages} 上的磁盘。',
    'Гостьові машини там не мають доступу до дисків на {storages}.',
  ],
  noAnswer: [
    'The paths of {nodes} are not known',
    'Die Pfade von {nodes} sind unbekannt',
    '{nodes} 的路径状态未知',
    'Стан шляхів {nodes} невідомий',
  ],
});
