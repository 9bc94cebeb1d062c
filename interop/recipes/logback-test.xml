<!-- Curator logs every injected fault with a stack trace, and its standard output carries answers. -->
<configuration>
  <root level="OFF"/>
</configuration>
