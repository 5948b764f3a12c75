<!-- Ilion reads the level of the root logger, if log4j-server.properties leaves it at INFO. -->
<configuration>
  <appender name="SYSTEMLOG">
    <file>${cassandra.logdir}/system.log</file>
    <rollingPolicy>
      <fileNamePattern>${cassandra.logdir}/system.log.%i</fileNamePattern>
    </rollingPolicy>
  </appender>
  <root level="INFO">
    <appender-ref ref="SYSTEMLOG" />
  </root>
</configuration>
