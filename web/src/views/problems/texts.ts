import { catalogue } from '../../i18n';

export const t = catalogue({
  showPaths: ['Show paths', 'Pfade anzeigen', '显示路径', 'Показати шляхи'],
  open: ['Open {name}', '{name} öffnen', '打开 {name}', 'Відкрити {name}'],
  unchecked: [
    '{name} could not be checked',
    '{name} konnte nicht geprüft werden',
    '无法检查 {name}',
    'Не вдалося перевірити {name}',
  ],
  lunsOn: [
    '{node} has lost paths to {n} LUNs',
    '{node} hat Pfade zu {n} LUNs verloren',
    '{node} 丢失了到 {n} 个 LUN 的路径',
    '{node} втратив шляхи до {n} LUN',
  ],
  disabledInUse: [
    '{name} is disabled, but guests have volumes on it',
    '{name} ist deaktiviert, aber Gäste haben dort Volumes',
    '{name} 已禁用，但仍有客户机的卷在其上',
    '{name} вимкнено, але машини мають там томи',
  ],
  stillClosed: [
    'It takes no new volumes until you cancel the drain.',
    'Er nimmt keine neuen Volumes an, bis Sie das Räumen abbrechen.',
    '取消迁空之前，它不接受新卷。',
    'Воно не приймає нових томів, доки ви не скасуєте звільнення.',
  ],
  cephUnread: [
    'The health of Ceph is not known for {storages}',
    'Der Zustand von Ceph ist für {storages} nicht bekannt',
    '{storages} 的 Ceph 健康状况未知',
    'Стан Ceph для {storages} невідомий',
  ],
  unread: [
    'The list of problems may be incomplete',
    'Die Liste der Probleme ist vielleicht unvollständig',
    '问题列表可能不完整',
    'Список проблем може бути неповним',
  ],
  alarm: [
    'Open alarm: {summary}',
    'Offener Alarm: {summary}',
    '未结束的告警：{summary}',
    'Відкрита тривога: {summary}',
  ],
  alarmEnds: [
    'It ends when a check on {nodes} finds the problem gone.',
    'Er endet, wenn eine Prüfung auf {nodes} das Problem nicht mehr findet.',
    '{nodes} 上的检查确认问题消失后即结束。',
    'Вона завершиться, коли перевірка на {nodes} не виявить проблеми.',
  ],
  acknowledge: ['Acknowledge', 'Quittieren', '确认', 'Підтвердити'],
  acknowledged: [
    'Acknowledged by {user}',
    'Quittiert von {user}',
    '已由 {user} 确认',
    'Підтверджено: {user}',
  ],
  addTarget: ['Add a target', 'Ziel hinzufügen', '添加目标', 'Додати ціль'],
  noTarget: [
    'Nobody is notified of alarms.',
    'Niemand wird über Alarme benachrichtigt.',
    '告警不会通知任何人。',
    'Про тривоги нікого не сповіщають.',
  ],
  restarted: [
    { one: '{guests} was restarted', other: '{guests} were restarted' },
    { one: '{guests} wurde neu gestartet', other: '{guests} wurden neu gestartet' },
    '{guests} 已重启',
    'перезапущено {guests}',
  ],
  waiting: [
    { one: '{guests} is waiting for a restart', other: '{guests} are waiting for a restart' },
    { one: '{guests} wartet auf den Neustart', other: '{guests} warten auf den Neustart' },
    '{guests} 正在等待重启',
    'очікується перезапуск {guests}',
  ],
  stranded: [
    { one: '{guests} was not restarted', other: '{guests} were not restarted' },
    { one: '{guests} wurde nicht neu gestartet', other: '{guests} wurden nicht neu gestartet' },
    '{guests} 未重启',
    'не перезапущено {guests}',
  ],
  holds: [
    { one: '{node} still holds {n} volume of {id}', other: '{node} still holds {n} volumes of {id}' },
    { one: '{node} belegt noch {n} Volume von {id}', other: '{node} belegt noch {n} Volumes von {id}' },
    '{node} 仍占用 {id} 的 {n} 个卷',
    '{node} досі утримує томів сховища {id}: {n}',
  ],
});
