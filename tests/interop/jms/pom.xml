<!-- Only names the libraries of JmsChecks.java. install.sh copies them into build/clients/jms. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>leveret</groupId>
  <artifactId>jms-checks</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.qpid</groupId>
      <artifactId>qpid-jms-client</artifactId>
      <version>2.7.0</version>
    </dependency>
  </dependencies>
</project>
