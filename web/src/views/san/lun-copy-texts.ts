import { catalogue } from '../../i18n';

export const t = catalogue({
  title: ['Volumes in this copy', 'Volumes in dieser Kopie', '此副本中的卷', 'Томи в цій копії'],
  help: [
    'This LUN is a copy of {storages}, such as a snapshot of the array. It was made after {time}. storaged only reads it.',
    'Diese LUN ist eine Kopie von {storages}, etwa ein Snapshot des Arrays. Sie entstand nach {time}. storaged liest sie nur.',
    '此 LUN 是 {storages} 的副本，例如阵列快照，创建于 {time} 之后。storaged 只会读取它。',
    'Цей LUN є копією {storages}, наприклад знімком масиву. Її створено після {time}. storaged лише читає її.',
  ],
  otherLuns: [
    'Other LUNs of the same snapshot',
    'Weitere LUNs desselben Snapshots',
    '同一快照的其他 LUN',
    'Інші LUN того самого знімка',
  ],
  volume: ['Volume', 'Volume', '卷', 'Том'],
  size: ['Size', 'Größe', '大小', 'Розмір'],
  snapshots: ['Snapshots', 'Snapshots', '快照', 'Знімки'],
  original: ['Original', 'Original', '原始卷', 'Оригінал'],
  exists: ['exists', 'vorhanden', '存在', 'існує'],
  deleted: ['deleted', 'gelöscht', '已删除', 'видалено'],
  refused: ["can't be restored", 'nicht wiederherstellbar', '无法恢复', 'неможливо відновити'],
  restore: ['Restore…', 'Wiederherstellen…', '恢复…', 'Відновити…'],
  restoreVolume: ['Restore {volume}', '{volume} wiederherstellen', '恢复 {volume}', 'Відновити {volume}'],
  restoreHelp: [
    'The data goes into a new volume, and is as after a power cut. Nothing is overwritten.',
    'Die Daten kommen in ein neues Volume und sind wie nach einem Stromausfall. Nichts wird überschrieben.',
    '数据将写入新卷，其状态如同断电之后。不会覆盖任何内容。',
    'Дані буде записано в новий том, і вони будуть як після вимкнення живлення. Нічого не перезаписується.',
  ],
  target: ['Target storage', 'Zielspeicher', '目标存储', 'Цільове сховище'],
  state: ['State of the disk', 'Stand der Disk', '磁盘状态', 'Стан диска'],
  current: [
    'At the time of the copy',
    'Zum Zeitpunkt der Kopie',
    '创建副本时的状态',
    'На момент створення копії',
  ],
  vmid: ['For guest', 'Für Gast', '所属客户机', 'Для машини'],
  vmidHelp: [
    "Leave it empty to keep the number in the volume's name.",
    'Leer lassen, um die Nummer im Namen des Volumes zu behalten.',
    '留空则沿用卷名中的编号。',
    'Залиште порожнім, щоб зберегти номер із назви тому.',
  ],
  needsRoot: [
    'Only root@pam may restore from a copy',
    'Nur root@pam darf aus einer Kopie wiederherstellen',
    '只有 root@pam 可以从副本恢复',
    'Відновлювати з копії може лише root@pam',
  ],
});
