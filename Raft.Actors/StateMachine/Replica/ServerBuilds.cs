using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>Describes the software that this process runs: the state machine, its assembly and the .NET runtime.</summary>
internal static class ServerBuilds
{
    // The builder references this package, and following the reference would load it into every application.
    private const string LayerName = "Raft.Tables";

    private static readonly string Runtime = $"{RuntimeInformation.FrameworkDescription} {RuntimeInformation.RuntimeIdentifier}";
    private static readonly string[] FrameworkNames = ["System", "Microsoft", "netstandard", "mscorlib", "Akka"];
    private static readonly ConditionalWeakTable<Type, string> CodeIds = [];

    /// <summary>Describes a state machine's name, assembly version and runtime.</summary>
    /// <param name="stateMachine">The state machine.</param>
    /// <param name="name">The value of <c>raft.state-machine.name</c>; if empty, the class name is used.</param>
    public static ServerBuild Describe(IStateMachine stateMachine, string name)
    {
        var type = stateMachine.GetType();
        var version = type.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

        // Include the module ids, which change with the code, because many applications never raise their assembly version.
        var module = CodeIds.GetValue(type, IdentifyCode);
        var build = $"{type.Assembly.GetName().Name} {version} ({module})";
        return new ServerBuild(name.Length > 0 ? name : type.Name, build, Runtime);
    }

    /// <summary>
    /// Combines the module ids of the assemblies of a class and its base classes, and of those that they use, because the logic
    /// may be in any.
    /// </summary>
    private static string IdentifyCode(Type type)
    {
        var bases = ValueModel.LevelsOf(type).Skip(1).Select(static level => level.Assembly);
        List<Assembly> assemblies =
            [.. bases.Where(static assembly => !IsFramework(assembly.GetName())).Prepend(type.Assembly).Distinct()];
        var id = 0u;
        for (var next = 0; next < assemblies.Count; next++)
        {
            id ^= BitConverter.ToUInt32(assemblies[next].ManifestModule.ModuleVersionId.ToByteArray());
            var references = assemblies[next].GetReferencedAssemblies()
                .Where(static name => !IsFramework(name) && name.Name != LayerName);
            assemblies.AddRange([.. references.Select(TryLoad).OfType<Assembly>().Except(assemblies)]);
        }

        return $"{id:x8}";

        static bool IsFramework(AssemblyName name) => FrameworkNames.Contains(name.Name?.Split('.')[0]);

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
