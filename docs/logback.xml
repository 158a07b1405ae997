<!--
  For ZooKeeper 3.8 and later: logs to the console, and keeps up to 550 MB of logs in ZOO_LOG_DIR.

  If you enable ROLLINGFILE in ZooKeeper's own logback.xml instead, delete its property zookeeper.log.dir. That property
  overrides ZOO_LOG_DIR, so the log would go to the server's working directory, where `zabcheck collect` does not look.
-->
<configuration>
  <property name="path" value="${zookeeper.log.dir:-.}/${zookeeper.log.file:-zookeeper.log}"/>
  <property name="layout" value="%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n"/>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>${layout}</pattern></encoder>
  </appender>
  <appender name="FILE" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <file>${path}</file>
    <encoder><pattern>${layout}</pattern></encoder>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <maxFileSize>50MB</maxFileSize>
    </triggeringPolicy>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <fileNamePattern>${path}.%i</fileNamePattern>
      <maxIndex>10</maxIndex>
    </rollingPolicy>
  </appender>
  <root level="INFO">
    <appender-ref ref="CONSOLE"/>
    <appender-ref ref="FILE"/>
  </root>
</configuration>
