// The texts that the task bar needs. They load with the first page; the others are in texts.ts.
import { catalogue } from '../../i18n';

export const taskWord = catalogue({
  running: ['Running', 'Läuft', '运行中', 'Виконується'],
  ok: ['OK', 'OK', '完成', 'Готово'],
  failed: ['Failed', 'Fehlgeschlagen', '失败', 'Не вдалося'],
  off: ['Stopped', 'Abgebrochen', '已停止', 'Зупинено'],
  left: ['{time} left', 'noch {time}', '剩余 {time}', 'залишилося {time}'],
  count: ['{n} running', '{n} laufend', '{n} 个运行中', 'виконується: {n}'],
  idle: ['No task is running', 'Keine Aufgabe läuft', '没有运行中的任务', 'Немає активних завдань'],
  last: [
    'Last: {task}, {outcome},',
    'Zuletzt: {task}, {outcome},',
    '最近：{task}，{outcome}，',
    'Останнє: {task}, {outcome},',
  ],
});

/** By the phase of the task's progress. */
export const phaseName = catalogue({
  preparing: ['Preparing', 'Vorbereiten', '准备中', 'Підготовка'],
  copying: ['Copying', 'Kopieren', '复制中', 'Копіювання'],
  verifying: ['Verifying', 'Prüfen', '校验中', 'Перевірка'],
  switching: ['Switching', 'Umschalten', '切换中', 'Перемикання'],
  finishing: ['Finishing', 'Abschließen', '收尾中', 'Завершення'],
});

/** By the type of the task. */
export const taskName = catalogue({
  imgdel: ['Remove volume', 'Volume entfernen', '移除卷', 'Вилучення тому'],
  imgcopy: ['Copy volume', 'Volume kopieren', '复制卷', 'Копіювання тому'],
  imgmove: ['Move volume', 'Volume verschieben', '移动卷', 'Переміщення тому'],
  qmigrate: ['Migrate guest', 'Gast migrieren', '迁移客户机', 'Міграція гостя'],
  migrateall: ['Migrate all guests', 'Alle Gäste migrieren', '迁移所有客户机', 'Міграція всіх гостей'],
  drain: ['Drain storage', 'Speicher räumen', '迁空存储', 'Звільнення сховища'],
  separate: ['Separate node', 'Knoten herauslösen', '分离节点', 'Відокремлення вузла'],
  fence: ['Fence node', 'Knoten aussperren', '屏蔽节点', 'Блокування вузла'],
  unfence: ['Unfence node', 'Knoten wieder zulassen', '解除节点屏蔽', 'Розблокування вузла'],
  hafailover: ['Failover', 'Failover', '故障转移', 'Аварійне перемикання'],
  imgupload: ['Upload', 'Hochladen', '上传', 'Завантаження на сервер'],
  download: ['Download', 'Herunterladen', '下载', 'Завантаження'],
  resize: ['Resize volume', 'Volume-Größe ändern', '调整卷大小', 'Зміна розміру тому'],
  snapshot: ['Snapshot', 'Snapshot', '快照', 'Знімок'],
  rollback: ['Roll back', 'Zurücksetzen', '回滚', 'Відкочування'],
  delsnapshot: ['Remove snapshot', 'Snapshot entfernen', '移除快照', 'Вилучення знімка'],
  clone: ['Clone', 'Klonen', '克隆', 'Клонування'],
  template: ['Make template', 'Vorlage erstellen', '转为模板', 'Створення шаблону'],
  rename: ['Rename volume', 'Volume umbenennen', '重命名卷', 'Перейменування тому'],
  export: ['Export volume', 'Volume exportieren', '导出卷', 'Експорт тому'],
  import: ['Import volume', 'Volume importieren', '导入卷', 'Імпорт тому'],
  prunebackups: ['Prune backups', 'Backups ausdünnen', '清理备份', 'Очищення резервних копій'],
  lunscan: ['Rescan SAN', 'SAN neu durchsuchen', '重新扫描 SAN', 'Пошук у SAN'],
  lunresize: ['Resize LUN', 'LUN-Größe ändern', '调整 LUN 大小', 'Зміна розміру LUN'],
  lunremove: ['Remove LUN', 'LUN entfernen', '移除 LUN', 'Вилучення LUN'],
  lunsetup: [
    'Add storage on a LUN',
    'Speicher auf LUN hinzufügen',
    '在 LUN 上添加存储',
    'Додавання сховища на LUN',
  ],
  lunsetupundo: [
    'Take back LUN setup',
    'LUN-Einrichtung rückgängig machen',
    '撤销 LUN 设置',
    'Скасування налаштування LUN',
  ],
  vgcreate: ['Create volume group', 'Volume-Gruppe erstellen', '创建卷组', 'Створення групи томів'],
  vgextend: ['Extend volume group', 'Volume-Gruppe erweitern', '扩展卷组', 'Розширення групи томів'],
  vgreduce: ['Reduce volume group', 'Volume-Gruppe verkleinern', '缩减卷组', 'Зменшення групи томів'],
  vgdestroy: ['Destroy volume group', 'Volume-Gruppe löschen', '销毁卷组', 'Знищення групи томів'],
  vgaccept: ['Accept volume group', 'Volume-Gruppe übernehmen', '接受卷组', 'Прийняття групи томів'],
  vgconvert: ['Change lock type', 'Sperrtyp ändern', '更改锁类型', 'Зміна типу блокування'],
  vgstart: ['Start locks', 'Sperren starten', '启动锁', 'Запуск блокувань'],
  configrestore: [
    'Restore configuration',
    'Konfiguration wiederherstellen',
    '恢复配置',
    'Відновлення конфігурації',
  ],
  'ceph-repair': ['Repair Ceph', 'Ceph reparieren', '修复 Ceph', 'Виправлення Ceph'],
  cephcreatepool: ['Create pool', 'Pool erstellen', '创建存储池', 'Створення пулу'],
  'ceph-pool-destroy': ['Remove pool', 'Pool entfernen', '移除存储池', 'Вилучення пулу'],
  reclaim: ['Reclaim space', 'Platz zurückgeben', '回收空间', 'Повернення місця'],
});
