using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>Describes the software that this process runs: the state machine, its assembly and the .NET runtime.</summary>
internal static class ServerBuilds
{
    private static readonly string Runtime = $"{RuntimeInformation.FrameworkDescription} {RuntimeInformation.RuntimeIdentifier}";
    private static readonly string[] FrameworkNames = ["System", "Microsoft", "netstandard", "mscorlib", "Akka"];
    private static readonly ConditionalWeakTable<Assembly, string> CodeIds = [];

    /// <summary>
    /// Describes a state machine's name, assembly version and runtime. For a wrapper, describes the application's state
    /// machine inside it.
    /// </summary>
    /// <param name="stateMachine">The state machine.</param>
    /// <param name="name">The value of <c>raft.state-machine.name</c>; if empty, the class name is used.</param>
    public static ServerBuild Describe(IStateMachine stateMachine, string name)
    {
        var type = ((stateMachine as IStateMachineWrapper)?.Inner ?? stateMachine).GetType();
        var version = type.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

        // Include the module ids, which change with the code, because many applications never raise their assembly version.
        var module = CodeIds.GetValue(type.Assembly, IdentifyCode);
        var build = $"{type.Assembly.GetName().Name} {version} ({module})";
        return new ServerBuild(name.Length > 0 ? name : type.Name, build, Runtime);
    }

    /// <summary>Combines the module ids of an assembly and of those that it uses, because the logic may be in any.</summary>
    private static string IdentifyCode(Assembly root)
    {
        List<Assembly> assemblies = [root];
        var id = 0u;
        for (var next = 0; next < assemblies.Count; next++)
        {
            id ^= BitConverter.ToUInt32(assemblies[next].ManifestModule.ModuleVersionId.ToByteArray());
            var references = assemblies[next].GetReferencedAssemblies()
                .Where(static name => !FrameworkNames.Contains(name.Name?.Split('.')[0]));
            assemblies.AddRange([.. references.Select(TryLoad).OfType<Assembly>().Except(assemblies)]);
        }

        return $"{id:x8}";

        static Assembly? TryLoad(AssemblyName name)
        {
            try
            {
                return Assembly.Load(name);
            }
            catch (Exception failure) when (failure is IOException or BadImageFormatException)
            {
                // An optional dependency that is not deployed runs no code.
                return null;
            }
        }
    }
}
