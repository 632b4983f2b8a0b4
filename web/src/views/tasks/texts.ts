import { catalogue } from '../../i18n';

export const t = catalogue({
  showTask: ['Show task', 'Aufgabe anzeigen', '查看任务', 'Показати завдання'],
  task: ['Task', 'Aufgabe', '任务', 'Завдання'],
  took: ['Took', 'Dauer', '耗时', 'Тривалість'],
  started: ['Started', 'Gestartet', '开始时间', 'Початок'],
  summary: [
    '{running} running. {failed} of the last {all} failed.',
    'Laufend: {running}. Fehlgeschlagen: {failed} der letzten {all}.',
    '{running} 个运行中。最近 {all} 个中有 {failed} 个失败。',
    'Виконується: {running}. Не вдалося: {failed} з останніх {all}.',
  ],
  filter: ['Filter tasks', 'Aufgaben filtern', '筛选任务', 'Фільтр завдань'],
  filterHint: [
    'Task, volume, user',
    'Aufgabe, Volume, Benutzer',
    '任务、卷、用户',
    'Завдання, том, користувач',
  ],
  all: ['All', 'Alle', '全部', 'Усі'],
  none: ['No tasks yet', 'Noch keine Aufgaben', '暂无任务', 'Завдань ще немає'],
  noneHelp: [
    'What you change shows up here.',
    'Was Sie ändern, erscheint hier.',
    '您所做的更改会显示在这里。',
    'Тут з’являться ваші зміни.',
  ],
  noMatch: [
    'No task matches the filter',
    'Keine Aufgabe passt zum Filter',
    '没有符合筛选条件的任务',
    'Жодне завдання не відповідає фільтру',
  ],
  missing: [
    'The tasks of offline nodes are missing: {nodes}.',
    'Die Aufgaben von Knoten, die offline sind, fehlen: {nodes}.',
    '缺少离线节点的任务：{nodes}。',
    'Бракує завдань вузлів, що не в мережі: {nodes}.',
  ],
  startedBy: [
    'Started by {user} on {node},',
    'Gestartet von {user} auf {node},',
    '由 {user} 在 {node} 上启动，',
    'Запущено користувачем {user} на {node},',
  ],
  stop: ['Stop', 'Abbrechen', '停止', 'Зупинити'],
  cannotStop: [
    'It is already stopping, or past the point where it can be stopped',
    'Sie wird schon abgebrochen oder lässt sich nicht mehr abbrechen',
    '任务正在停止，或已无法停止',
    'Воно вже зупиняється, або його вже не можна зупинити',
  ],
  stopCopy: [
    'Stopping is safe: the source stays as it is.',
    'Abbrechen ist sicher: Die Quelle bleibt unverändert.',
    '可以安全停止：源数据保持不变。',
    'Зупиняти безпечно: джерело не змінюється.',
  ],
  stopSetup: [
    'If you stop it, you can continue later or take back what was made.',
    'Nach einem Abbruch können Sie fortsetzen oder das Erstellte rückgängig machen.',
    '停止后，您可以稍后继续或撤销已创建的内容。',
    'Після зупинки можна продовжити або скасувати зроблене.',
  ],
  stopOther: [
    'Stopping does not take back what is already done.',
    'Abbrechen macht bereits Erledigtes nicht rückgängig.',
    '停止不会撤销已完成的操作。',
    'Зупинка не скасовує вже зробленого.',
  ],
  again: ['Try again…', 'Erneut versuchen…', '重试…', 'Спробувати знову…'],
  log: ['Log', 'Protokoll', '日志', 'Журнал'],
  steps: ['Steps', 'Schritte', '步骤', 'Кроки'],
  waiting: ['Waits', 'Wartet', '等待中', 'Очікує'],
  close: ['Back to the list', 'Zurück zur Liste', '返回列表', 'Назад до списку'],
  user: ['User', 'Benutzer', '用户', 'Користувач'],
});

/** By the names of the steps in the API. */
export const stepText = catalogue({
  check: ['Check on all nodes', 'Auf allen Knoten prüfen', '在所有节点上检查', 'Перевірити на всіх вузлах'],
  vg: ['Volume group', 'Volume-Gruppe', '卷组', 'Група томів'],
  locks: [
    'Start its locks on all nodes',
    'Sperren auf allen Knoten starten',
    '在所有节点上启动锁',
    'Запустити блокування на всіх вузлах',
  ],
  storage: ['Add the storage', 'Speicher hinzufügen', '添加存储', 'Додати сховище'],
  block: ['Block new maps', 'Neue Maps verhindern', '阻止新的映射', 'Заборонити нові мапи'],
  flush: [
    'Flush and remove the map',
    'Map leeren und entfernen',
    '刷新并移除映射',
    'Скинути дані й вилучити мапу',
  ],
  delete: ['Delete the paths', 'Pfade löschen', '删除路径', 'Видалити шляхи'],
  unmap: [
    'Your step: unmap it on the array',
    'Ihr Schritt: Zuordnung im Array aufheben',
    '由您操作：在阵列上取消映射',
    'Ваш крок: від’єднати на масиві',
  ],
  prove: ['Verify that it is gone', 'Prüfen, ob sie weg ist', '验证其已消失', 'Перевірити, що він зник'],
  rescan: [
    'Read the size on all paths',
    'Größe auf allen Pfaden lesen',
    '读取所有路径上的容量',
    'Прочитати розмір на всіх шляхах',
  ],
  map: ['Resize the maps', 'Größe der Maps ändern', '调整映射大小', 'Змінити розмір мап'],
  pv: [
    'Resize the physical volume',
    'Größe des physischen Volumes ändern',
    '调整物理卷大小',
    'Змінити розмір фізичного тому',
  ],
});
