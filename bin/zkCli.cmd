@echo off
rem The shell: zkCli.cmd -server host:port [command]
setlocal
call "%~dp0zkEnv.cmd"
if errorlevel 1 exit /b 1

"%OXKEEPER%" org.apache.zookeeper.ZooKeeperMain %*
endlocal & exit /b %ERRORLEVEL%
