// Within the namespace Raft, "Command" is a state machine's command.
global using CliCommand = System.CommandLine.Command;
