<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<gresources>
  <gresource prefix="/org/headway/page">
    <file>backlog.js</file>
    <file>compose.js</file>
    <file>events.js</file>
    <file>guards.js</file>
    <file>history.js</file>
    <file>index.html</file>
    <file>job-actions.js</file>
    <file>job-dialog.js</file>
    <file>job-info.js</file>
    <file>jobs.js</file>
    <file>page.css</file>
    <file>page.js</file>
    <file>recipes.js</file>
    <file>rows.js</file>
    <file>schedule.js</file>
    <file alias="openapi.json">../openapi.json</file>
  </gresource>
</gresources>
