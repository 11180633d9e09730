using Raft.Commands.Settings;
using Raft.Host.Commands;

return await HostProgram.RunAsync(args, ServerConfiguration.Variables(), Console.Out, Console.Error);
