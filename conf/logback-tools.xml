<!-- The tools write no log. This file exists for launchers that look for it. -->
<configuration>
  <root level="WARN"/>
</configuration>
